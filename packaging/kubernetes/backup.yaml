# A daily backup of the cluster in troupe.yaml, onto a volume of its own. See docs/operate/backup.md.
# The user `default` administers from loopback only. So first make a user in a pod:
#
#   kubectl exec -it troupe-0 -- redis-cli --tls --cacert /etc/troupe/certificates/ca.crt --askpass
#   ACL SETUSER backup on '>PASSWORD' +troupe|backup
#
# Then: kubectl create secret generic troupe-backup-password --from-file=password=FILE
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: troupe-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 20Gi # Room for one more backup than --keep.
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: troupe-backup
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels:
            app.kubernetes.io/name: troupe-backup
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: troupe:latest
              imagePullPolicy: IfNotPresent
              args:
                - backup
                - --at=troupe-0.troupe-nodes:6379,troupe-1.troupe-nodes:6379,troupe-2.troupe-nodes:6379
                - --user=backup
                - --password-file=/etc/troupe/password/password
                - --tls-ca=/etc/troupe/certificates/ca.crt
                - --tls-crl=/etc/troupe/certificates/ca.crl
                - --keep=7
                - --file=/backups
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: password, mountPath: /etc/troupe/password, readOnly: true}
                - {name: certificates, mountPath: /etc/troupe/certificates, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: troupe-backups
            - name: password
              secret:
                secretName: troupe-backup-password
                defaultMode: 0440
            - name: certificates
              secret:
                secretName: troupe-certificates
                items: # Not the nodes' keys.
                  - {key: ca.crt, path: ca.crt}
                  - {key: ca.crl, path: ca.crl}
