"""A Celery worker that gives each order one invoice, with consecutive numbers, however often its task is delivered.

    pip install ./sdk/python 'celery[redis]'
    export CELERY_BROKER_URL=redis://127.0.0.1:6379
    celery --workdir samples/python_orders -A invoices worker --loglevel INFO
    celery --workdir samples/python_orders -A invoices call invoices.invoice --args '[42]'
"""
import time

import conclave_sdk
from celery import Celery, signals
from conclave_sdk import Put

app = Celery("invoices")
# Neither line sends a request. Each pool process opens its own connections and session after Celery's fork.
client = conclave_sdk.Client()
numbering = client.mutex("locks/invoices", timeout=30)


# Celery delivers the task again if its process crashes, and repeats it if the cluster is unavailable.
@app.task(acks_late=True, reject_on_worker_lost=True,
          autoretry_for=(conclave_sdk.Error,), retry_backoff=True, max_retries=10)
def invoice(order: int) -> int:
    """Returns the order's invoice number."""
    key = f"invoices/orders/{order:d}"
    with numbering as lock:
        if issued := client.get(key):
            return int(issued.value)
        last = client.get("invoices/last")
        number = int(last.value) + 1 if last else 1
        time.sleep(0.05)  # The work. A crash before the commit repeats it, so its external effects must be idempotent.
        # Both keys are written or neither, and only while the lock is held.
        lock.commit_and_unlock(Put(key, str(number)), Put("invoices/last", str(number)))
        return number


@signals.worker_process_shutdown.connect
def close_client(**_: object) -> None:
    """Pool processes skip Python's exit handlers, which would otherwise close the client."""
    client.close()
