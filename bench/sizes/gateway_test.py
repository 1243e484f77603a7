"""A task that loses its cancellation keeps a benchmark from exiting."""
import asyncio
import unittest

from gateway import Gateway


class Retry(unittest.IsolatedAsyncioTestCase):
    async def test_is_cancelled_when_the_response_arrives_at_the_same_time(self):
        response = asyncio.get_running_loop().create_future()
        task = asyncio.create_task(Gateway([1], 0).retry(lambda: response, 60))
        await asyncio.sleep(0)
        response.set_result(b"")
        task.cancel()
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())


if __name__ == "__main__":
    unittest.main()
