# Three Troupe nodes. They need the Secrets troupe-certificates and troupe-password: see docs/operate/kubernetes.md.

# Gives each pod a name, such as troupe-0.troupe-nodes.
apiVersion: v1
kind: Service
metadata:
  name: troupe-nodes
spec:
  clusterIP: None
  ipFamilyPolicy: PreferDualStack
  publishNotReadyAddresses: true # No pod is ready before the nodes have found each other.
  selector:
    app.kubernetes.io/name: troupe
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 7100}
    - {name: http, port: 8080}
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: troupe
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: troupe
  ports:
    - {name: redis, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: troupe
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: troupe
---
# With Parallel, the StatefulSet's controller stops troupe-2 for an update even while troupe-0 is down. It ignores the
# budget above. This policy refuses that deletion, and the controller tries again. It needs Kubernetes 1.30.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: troupe-rolling-update
spec:
  paramKind: {apiVersion: apps/v1, kind: StatefulSet}
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: troupe
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}
  matchConditions:
    # kubectl and the garbage collector give a propagation policy. So an operator can always delete pods.
    - name: by-the-controller
      expression: >-
        request.userInfo.username.endsWith(':statefulset-controller') || !has(request.options.propagationPolicy)
    # The controller may always replace a pod that has failed, or that has a bad image.
    - name: serving
      expression: >-
        !has(oldObject.metadata.deletionTimestamp)
        && oldObject.status.?conditions.orValue([]).exists(each, each.type == 'Ready' && each.status == 'True')
  variables:
    - name: staysInSet
      expression: >-
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == params.metadata.uid)
        && int(oldObject.metadata.name.substring(size(params.metadata.name) + 1)) < params.spec.replicas
    - name: isOutdated
      expression: >-
        params.status.?observedGeneration.orValue(0) < params.metadata.generation
        || oldObject.metadata.labels['controller-revision-hash'] != params.status.?updateRevision.orValue('')
  validations:
    - expression: >-
        !variables.staysInSet || !variables.isOutdated
        || params.status.?readyReplicas.orValue(0) >= [params.spec.replicas, params.status.replicas].max()
      reason: Forbidden
      message: the update waits until all other Troupe pods are ready; mend them, or delete them with kubectl
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: troupe-rolling-update
spec:
  policyName: troupe-rolling-update
  paramRef: {name: troupe, parameterNotFoundAction: Allow} # The StatefulSet in the pod's namespace.
  validationActions: [Deny]
---
# Once the binding above was deleted, an API server gives its policy old StatefulSets until it restarts (Kubernetes
# issue 130887). Pods stay current, so this policy guards then. Alone it would miss a pod that is being created.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: troupe-other-pods
spec:
  paramKind: {apiVersion: v1, kind: Pod}
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: troupe
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}
  matchConditions:
    - name: by-the-controller
      expression: request.userInfo.username.endsWith(':statefulset-controller')
    - name: same-set
      expression: params.metadata.?generateName == oldObject.metadata.?generateName
  variables:
    - name: serving
      expression: >-
        [oldObject, params].map(pod, !has(pod.metadata.deletionTimestamp)
        && pod.status.?conditions.orValue([]).exists(each, each.type == 'Ready' && each.status == 'True'))
  validations:
    - expression: "!variables.serving[0] || variables.serving[1]"
      reason: Forbidden
      message: the update waits until all other Troupe pods are ready; mend them, or delete them with kubectl
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: troupe-other-pods
spec:
  policyName: troupe-other-pods
  paramRef:
    selector:
      matchLabels:
        app.kubernetes.io/name: troupe
    parameterNotFoundAction: Allow
  validationActions: [Deny]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
spec:
  serviceName: troupe-nodes
  replicas: 3 # One for each entry of --peers. Changing only this number changes no members.
  podManagementPolicy: Parallel # The first start needs all nodes.
  minReadySeconds: 10 # In a rolling update, a node's time to catch up before the next one stops.
  selector:
    matchLabels:
      app.kubernetes.io/name: troupe
  template:
    metadata:
      labels:
        app.kubernetes.io/name: troupe
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: troupe
      containers:
        - name: troupe
          image: troupe:latest
          imagePullPolicy: IfNotPresent
          args:
            - node
            - --stateful-set
            - --peers=1=troupe-0.troupe-nodes:7100,2=troupe-1.troupe-nodes:7100,3=troupe-2.troupe-nodes:7100
            - --client=[::]:6379
            - --http=[::]:8080
            - --data=/var/lib/troupe
            - --tls-cert=/etc/troupe/certificates/$(POD_NAME).crt
            - --tls-key=/etc/troupe/certificates/$(POD_NAME).key
            - --tls-clients=require
            - --max-memory=1GiB
            - --log-format=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # The node and the other verbs read these. So `kubectl exec troupe-0 -- troupe status` needs no flags.
            - {name: TROUPE_TLS_CA, value: /etc/troupe/certificates/ca.crt}
            - {name: TROUPE_TLS_CRL, value: /etc/troupe/certificates/ca.crl}
            - {name: TROUPE_PASSWORD_FILE, value: /etc/troupe/password/password}
            - {name: TROUPE_AT, value: "127.0.0.1:6379"}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: peers, containerPort: 7100}
            - {name: http, containerPort: 8080}
          # A pod that waits for its name or for a ticket does not listen yet. It gets an hour.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 4
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 4
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 4
          resources:
            requests: {cpu: 500m, memory: 2560Mi}
            limits: {memory: 2560Mi} # Twice --max-memory and its margin, and the log: see docs/concepts/memory.md.
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: # No subPath: Kubernetes would not update such a file.
            - {name: data, mountPath: /var/lib/troupe}
            - {name: certificates, mountPath: /etc/troupe/certificates, readOnly: true}
            - {name: password, mountPath: /etc/troupe/password, readOnly: true}
      volumes:
        - name: certificates
          secret: {secretName: troupe-certificates, defaultMode: 0440}
        - name: password
          secret: {secretName: troupe-password, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
