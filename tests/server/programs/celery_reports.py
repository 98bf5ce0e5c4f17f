#!/usr/bin/python3
"""Makes reports with Celery until SIGTERM, with Redis as broker and result backend. Every task must run once.

    celery_reports.py PORT
"""

import signal
import sys
import threading

from celery import Celery, chord
from celery.contrib.testing.worker import start_worker

URL = f"redis://127.0.0.1:{sys.argv[1]}/0"
PATIENCE = 600
app = Celery("reports", broker=URL, backend=URL)
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=0, worker_redirect_stdouts=False)
runs = []


@app.task(name="page", bind=True)
def page(self, number):
    if number % 7 == 0 and self.request.retries == 0:
        raise self.retry(countdown=0)
    runs.append(number)
    return number


@app.task(name="total")
def total(numbers):
    return sum(numbers)


def main():
    closing = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: closing.set())
    pages = 0
    with start_worker(app, perform_ping_check=False, loglevel="error", shutdown_timeout=PATIENCE):
        print("open", flush=True)
        while not closing.is_set():
            numbers = range(pages, pages + 8)
            assert chord(page.s(each) for each in numbers)(total.s()).get(timeout=PATIENCE) == sum(numbers)
            pages += len(numbers)
        assert len(app.control.ping(timeout=PATIENCE, limit=1)) == 1, "the worker must answer a broadcast"
    assert sorted(runs) == list(range(pages)), "a task was lost or ran twice"
    print(f"{pages} pages made")


if __name__ == "__main__":
    main()
