#!/usr/bin/env python3
"""samples_test.py SERVER SAMPLES [NAME...]: runs every sample (or these), and looks at what it did.

Each folder of SAMPLES has a function of its name here; their programs lie beside SERVER."""
import os, re, signal, subprocess, sys, tempfile, time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from accounts import values_below
from cluster import eventually
from server import Server, b64

LIMIT = 60  # seconds for anything to come true on a busy machine


class Programs:
    """Samples that run side by side; all they say is in one log, in the order they said it."""

    def __init__(self, world, *commands):
        self.log = tempfile.NamedTemporaryFile(dir=world.folder, delete=False, mode="ab")
        self.commands = commands
        self.all = [subprocess.Popen(world.command(command), env=world.environment, stdout=self.log, stderr=self.log,
                                     stdin=subprocess.DEVNULL) for command in commands]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for program in self.all:
            program.kill()
            program.wait()

    def text(self):
        with open(self.log.name) as log:
            return log.read()

    def says(self, pattern, times=1):
        until(lambda: len(re.findall(pattern, self.text(), re.M)) >= times, lambda: f"{pattern}: not in\n{self.text()}")

    def stop(self):
        for program in self.all:
            program.send_signal(signal.SIGTERM)
        return self.ended()

    def ended(self):
        codes = [program.wait(LIMIT) for program in self.all]
        assert not any(codes), f"{self.commands}: {codes}\n{self.text()}"
        return self.text()


def until(ready, what):
    eventually(ready, LIMIT, what, tolerated=())


class World:
    def __init__(self, server, folder):
        self.server, self.folder = server, folder
        self.environment = {**os.environ, "CONCLAVE_ENDPOINTS": f"http://127.0.0.1:{server.port}"}

    def command(self, words):
        program = os.path.join(os.path.dirname(self.server.program), words[0])
        return [program, *map(str, words[1:])]

    def run(self, *words, text="", code=0):
        done = subprocess.run(self.command(words), env=self.environment, input=text, text=True, timeout=LIMIT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def file(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w") as out:
            out.write(text)
        return path

    def call(self, method, body):
        status, answer = self.server.post(f"/v3/kv/{method}", body)
        assert status == 200, answer
        return answer


def service_registry(world):
    with Programs(world, ["service_registry", "watch", "payments"]) as watcher:
        watcher.says(r"^0 instances")
        with Programs(world, ["service_registry", "serve", "payments", "10.0.0.7", 8080]) as instance:
            watcher.says(r"^1 instances: 10\.0\.0\.7:8080$")
            instance.stop()
        watcher.says(r"not to be called")
        watcher.says(r"^0 instances", 2)
        watcher.stop()


def order_lock(world):
    with Programs(world, ["order_lock", "anna", 2], ["order_lock", "bert", 2]) as workers:
        orders = re.findall(r"order (\d+), fencing token (\d+)", workers.ended())
    assert [int(order) for order, _ in orders] == [1, 2, 3, 4], orders
    assert orders == sorted(orders, key=lambda order: int(order[1])), orders


def leader_election(world):
    with Programs(world, ["leader_election", "carla"], ["leader_election", "dora"]) as schedulers:
        for name in ("carla", "dora"):
            schedulers.says(f"^{name} sees: leader")  # it handles SIGTERM by then
        schedulers.says(r": job 2, fencing token")
        schedulers.stop()


def config_publish(world):
    schema = world.file("schema.json", '{"properties": {"workers": {"type": "integer", "maximum": 64}}}')
    first = world.run("config_publish", world.file("first", "# ours\nworkers=4\nbanks=north, south\nold=1\n"), schema)
    assert "release 1: 3 changes" in first, first
    refused = world.run("config_publish", world.file("bad", "workers=80\n"), schema, code=1)
    assert "workers: 80 is more than 64" in refused, refused
    assert "release 2: 3 changes" in world.run("config_publish", world.file("second", "workers=8\nbanks=north\n"), schema)
    assert values_below(world.server, "config/orders/") == {"config/orders/workers": "8", "config/orders/banks": "north"}
    world.run("config_publish", "--rollback", "1")
    assert values_below(world.server, "config/orders/")["config/orders/old"] == "1"


def config_reload(world):
    world.run("config_publish", world.file("settings", "workers=4\nbanks=north, south\n"))
    with Programs(world, ["config_reload"]) as program:
        program.says(r"^started: 4 workers, .* 2 banks")
        world.run("config_publish", world.file("settings", "workers=8\nbanks=north\n"))
        program.says(r"^changed: 8 workers, .* 1 banks")
        world.run("config_publish", world.file("settings", "workers=8\nbanks=\n"), code=1)
        program.says(r"^not usable: config/orders/")
        assert values_below(world.server, "config/orders/")["config/orders/banks"] == "north"
        program.stop()


def reconcile(world):
    folder = os.path.join(world.folder, "sites")
    os.mkdir(folder)
    path = os.path.join(folder, "shop.conf")
    open(path, "w").close()
    with Programs(world, ["reconcile", folder]) as program:
        program.says("is not empty")
    os.remove(path)  # fails if the program has deleted it
    with Programs(world, ["reconcile", folder]) as program:
        world.call("put", {"key": b64("sites/shop"), "value": b64("listen 8080")})
        until(lambda: os.path.exists(path), program.text)
        with open(path) as site:
            assert site.read() == "listen 8080"
        world.call("deleterange", {"key": b64("sites/shop")})
        until(lambda: not os.path.exists(path), program.text)
        program.stop()


def shared_lock(world):
    world.run("shared_lock", "write", 1)
    with Programs(world, *[["shared_lock", "read", 3]] * 2, ["shared_lock", "write", 1]) as both:
        assert len(re.findall(r"^read: edition \d+$", both.ended(), re.M)) == 6, both.text()


def work_queue(world):
    world.run("work_queue", "push", "a", "b", "c", "d")
    with Programs(world, *[["work_queue", "work", 2]] * 2) as workers:
        assert sorted(re.findall(r"^(.): done", workers.ended(), re.M)) == ["a", "b", "c", "d"], workers.text()


def help_desk(world):
    world.run("help_desk", "open", 300, "new mouse", "new chair")
    world.run("help_desk", "open", 7, "no network")
    world.run("help_desk", "open", 1, "smoke")
    solved = lambda text: re.findall(r"^(.*): solved$", text, re.M)
    with Programs(world, ["help_desk", "solve"]) as one:
        one.says(r"^smoke: begun$")
        first = solved(one.stop())  # who leaves gives back what is not solved
    rest = solved(world.run("help_desk", "solve", 4 - len(first)))
    assert first + rest == ["smoke", "no network", "new mouse", "new chair"], (first, rest)


def limited_exports(world):
    with Programs(world, *[["limited_exports", name, 2] for name in ("anna", "bert", "carla")]) as programs:
        steps = re.findall(r": (begins|ends)$", programs.ended(), re.M)
    under_way = [steps[:i].count("begins") - steps[:i].count("ends") for i in range(len(steps) + 1)]
    assert len(steps) == 12 and max(under_way) <= 2, steps


def rounds(world):
    with Programs(world, *[["rounds", name, 3] for name in ("anna", "bert", "carla")]) as programs:
        text = programs.ended()
    assert text.count("the input is there") == 1, text
    assert re.findall(r"round (\d)$", text, re.M) == list("111222333"), text


def stock_transfer(world):
    assert world.run("stock_transfer", 10, "-", "north").startswith("north 10 ")
    with Programs(world, *[["stock_transfer", 2, "north", "south"]] * 5) as movers:
        movers.ended()
    assert "north has 0 only" in world.run("stock_transfer", 1, "north", "south", code=1)
    assert values_below(world.server, "stock/") == {"stock/north": "0", "stock/south": "10"}


def bulk_load(world):
    lines = {f"names/{i}": f"value {i}" for i in range(1500)}
    said = world.run("bulk_load", text="".join(f"{key} {value}\n" for key, value in lines.items()))
    assert said == "1500 keys stored, 0 failed\n" and values_below(world.server, "names/") == lines, said


def c_lock(world):
    with Programs(world, ["c_lock", "anna", 3], ["c_lock", "bert", 3]) as workers:
        assert sorted(re.findall(r"order (\d)", workers.ended())) == list("123456"), workers.text()


def c_register(world):
    with Programs(world, ["c_register", "printers", "10.0.0.8", 631]) as instance:
        until(lambda: '"10.0.0.8"' in "".join(values_below(world.server, "/services/printers/").values()), instance.text)
        instance.stop()
    assert not values_below(world.server, "/services/printers/")


def cxx17_program(world):
    world.call("put", {"key": b64("config/billing/batch"), "value": b64("7")})
    with Programs(world, *[["cxx17_program"]] * 3) as programs:
        assert sorted(map(int, re.findall(r"counted (\d+) orders", programs.ended()))) == [7, 14, 21], programs.text()
    assert not values_below(world.server, "/services/billing/")


def main(program, samples, *names):
    names = names or [name for name in sorted(os.listdir(samples)) if os.path.isdir(os.path.join(samples, name))]
    names = [name for name in names if name not in ("asio_transfers", "grpc_quotes", "order_service", "python_orders")]  # they have their own tests
    assert names, f"no samples found in {samples}"
    with Server(program) as server, tempfile.TemporaryDirectory() as folder:
        world = World(server, folder)
        for name in names:
            assert name in globals(), f"samples/{name} has no function here that runs it"
            begin = time.monotonic()
            globals()[name](world)
            print(f"{name}: ok in {time.monotonic() - begin:.1f} s", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
