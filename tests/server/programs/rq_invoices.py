#!/usr/bin/python3
"""Writes invoices with RQ until SIGTERM. Every job must run once, and the worker must obey a published command.

    rq_invoices.py PORT
"""

import multiprocessing
import signal
import sys
import threading
import time

import redis
from rq import Queue, Retry, Worker, get_current_job
from rq.command import send_shutdown_command


def write_invoice(number):
    job = get_current_job()
    if job.retries_left:
        raise RuntimeError("try again")
    job.connection.rpush("written", number)
    return number


def work(port):
    worker = Worker(["invoices"], name="clerk", connection=redis.Redis(port=port))
    worker.work(logging_level="CRITICAL")


def main():
    port = int(sys.argv[1])
    worker = multiprocessing.Process(target=work, args=(port,), daemon=True)
    worker.start()
    closing = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: closing.set())
    client = redis.Redis(port=port)
    queue = Queue("invoices", connection=client, default_timeout=600)
    print("open", flush=True)
    count = 0
    while not closing.is_set():
        first = queue.enqueue("__main__.write_invoice", count, retry=Retry(max=1))
        last = queue.enqueue("__main__.write_invoice", count + 1, depends_on=first)
        while last.get_status() != "finished":
            assert worker.is_alive() and not last.is_failed
            time.sleep(0.005)
        assert last.return_value() == count + 1
        count += 2
    send_shutdown_command(client, "clerk")
    worker.join()
    assert worker.exitcode == 0 and queue.count == 0
    assert [int(each) for each in client.lrange("written", 0, -1)] == list(range(count)), "a job was lost or ran twice"
    print(f"{count} invoices written")


if __name__ == "__main__":
    main()
