"""A FastAPI service that registers itself, reloads its settings, and shares its orders with samples/order_lock.

    pip install ./sdk/python fastapi gunicorn uvicorn-worker
    PORT=8000 ZONE=north gunicorn --pythonpath samples/python_orders -w 2 -k uvicorn_worker.UvicornWorker orders:app
    curl -X POST localhost:8000/orders/next
"""
import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

import conclave_sdk
from fastapi import FastAPI, Request
from fastapi.responses import JSONResponse


@dataclass(frozen=True)
class Settings:
    work_ms: int


def load_settings(values: dict[str, str]) -> Settings:
    work_ms = int(values.get("work_ms", "50"))
    if not 0 <= work_ms <= 10_000:
        raise ValueError("work_ms must be 0 to 10000")
    return Settings(work_ms)


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[dict[str, object]]:
    """Runs in each worker, after gunicorn's fork."""
    zone = os.environ.get("ZONE", "default")
    async with conclave_sdk.AsyncClient() as client:
        # The errors of load_settings quote no secrets, so publishers may see them.
        config = await client.config("config/python-orders/", parse=load_settings, labels={"zone": zone},
                                     report_messages=True)
        async with client.register("orders", "127.0.0.1", int(os.environ.get("PORT", "8000")), zone=zone):
            yield {"client": client, "config": config}


app = FastAPI(lifespan=lifespan)


@app.exception_handler(conclave_sdk.Error)
def unavailable(_: Request, error: conclave_sdk.Error) -> JSONResponse:
    return JSONResponse({"error": error.message, "outcome": error.outcome.name}, status_code=503)


@app.get("/settings")
async def settings(request: Request) -> dict[str, int | bool]:
    config: conclave_sdk.AsyncConfig[Settings] = request.state.config
    return {"worker": os.getpid(), "work_ms": config.value.work_ms, "canary": config.release.canary}


@app.post("/orders/next")
async def process_next_order(request: Request) -> dict[str, int]:
    client: conclave_sdk.AsyncClient = request.state.client
    async with client.mutex("locks/order-queue", timeout=30) as lock:
        last = await client.get("orders/processed")
        order = int(last.value) + 1 if last else 1
        await asyncio.sleep(request.state.config.value.work_ms / 1000)
        # Applied only if the lock is still held, and exactly once even if the leader fails.
        await lock.commit_and_unlock(conclave_sdk.Put("orders/processed", str(order)))
        return {"worker": os.getpid(), "order": order, "token": lock.token}
