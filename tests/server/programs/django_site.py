#!/usr/bin/python3
"""A web site that keeps its cache and its sessions with django-redis (Debian: python3-django-redis).

    django_site.py PORT                    pages are cached and readers log in, each page checked
    django_site.py PORT through-failures   readers come until SIGTERM; none that was greeted may be forgotten
"""

import signal
import sys
import threading
import time

import django
import redis
from django.conf import settings

settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="a site of its own",
    ALLOWED_HOSTS=["testserver"],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    CACHES={
        "default": {
            "BACKEND": "django_redis.cache.RedisCache",
            "LOCATION": f"redis://127.0.0.1:{sys.argv[1]}/1",
            "OPTIONS": {"CLIENT_CLASS": "django_redis.client.DefaultClient"},
        }
    },
)
django.setup()

# Django is set up before its parts are imported.
from django.core.cache import cache  # noqa: E402
from django.http import HttpResponse  # noqa: E402
from django.test import Client  # noqa: E402
from django.urls import path  # noqa: E402
from django.views.decorators.cache import cache_page  # noqa: E402

drawn = []


@cache_page(60)
def news(request):
    drawn.append(request.path)
    return HttpResponse(f"drawn {len(drawn)} times")


def greet(request, name):
    request.session["name"] = name
    return HttpResponse(f"welcome, {name}")


def who(request):
    return HttpResponse(request.session.get("name", "a stranger"))


def leave(request):
    request.session.flush()
    return HttpResponse("good bye")


urlpatterns = [path("news", news), path("greet/<name>", greet), path("who", who), path("leave", leave)]


def page(reader, address):
    response = reader.get(address)
    assert response.status_code == 200, response
    return response.content.decode()


def keep_in_cache():
    cache.clear()
    assert cache.set("menu", {"soup": 4.5, "tags": ["hot"]}, timeout=100)
    assert cache.get("menu") == {"soup": 4.5, "tags": ["hot"]}
    assert cache.get("none", "nothing") == "nothing"
    assert cache.add("menu", "another") is False and cache.add("drinks", ["tea"]) is True
    assert 90 < cache.ttl("menu") <= 100 and cache.persist("menu") and cache.ttl("menu") is None
    assert cache.touch("drinks", 500) and cache.ttl("drinks") > 490
    assert cache.get_or_set("chef", lambda: "ann") == "ann" and cache.has_key("chef")
    cache.set_many({f"table:{number}": number for number in range(500)})
    assert cache.get_many([f"table:{number}" for number in range(500)]) == {f"table:{n}": n for n in range(500)}
    assert set(cache.iter_keys("table:*")) == set(cache.keys("table:*")) and len(cache.keys("table:*")) == 500
    assert cache.delete_pattern("table:*") == 500 and cache.delete_many(["chef", "menu"]) == 2
    cache.set("large", "x" * 2_000_000)
    assert len(cache.get("large")) == 2_000_000
    cache.set("special", "fish", timeout=0.1)
    deadline = time.monotonic() + 10
    while cache.get("special"):
        assert time.monotonic() < deadline, "the special of the day has not expired"
        time.sleep(0.01)


def serve_pages():
    readers = [Client() for _ in range(30)]
    for number, reader in enumerate(readers):
        assert page(reader, "/news") == "drawn 1 times"
        assert page(reader, "/who") == "a stranger"
        assert page(reader, f"/greet/reader{number}") == f"welcome, reader{number}"
    for number, reader in enumerate(readers):
        assert page(reader, "/who") == f"reader{number}"
    assert page(readers[0], "/leave") == "good bye" and page(readers[0], "/who") == "a stranger"
    assert page(readers[1], "/who") == "reader1"


def serve_through_failures():
    greeted, turned_away = [], 0
    closing = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: closing.set())
    print("open", flush=True)
    while not closing.is_set():
        reader = Client()
        try:
            page(reader, f"/greet/reader{len(greeted)}")
            greeted.append(reader)
            continue
        except redis.ConnectionError:
            pass
        except redis.ResponseError as error:
            if not str(error).startswith(("CLUSTERDOWN", "BUSY", "UNCERTAIN")):
                raise
        turned_away += 1
        time.sleep(0.02)
    for number, reader in enumerate(greeted):
        assert page(reader, "/who") == f"reader{number}", "a reader was forgotten"
    assert page(Client(), "/greet/last") == "welcome, last"
    print(f"{len(greeted)} readers greeted, {turned_away} turned away")


if __name__ == "__main__":
    if sys.argv[2:] == ["through-failures"]:
        serve_through_failures()
    else:
        keep_in_cache()
        serve_pages()
        print("done")
