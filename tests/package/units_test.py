"""The packaged units, as systemd orders them in a boot. `systemd --test` computes the boot without starting anything."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

PACKAGING = Path(__file__).resolve().parents[2] / "packaging/debian"
DATA_MOUNT = "var-lib-conclave-data.mount"


def planned_boot(directory):
    """Returns systemd's description of each unit, with all units enabled and a disk for the data directory."""
    (data,) = re.findall(r"data-dir: (.+)", (PACKAGING / "conclave.yml").read_text())
    (directory / DATA_MOUNT).write_text(f"[Mount]\nWhat=/dev/data\nWhere={data}\nOptions=nofail\n"
                                        "[Install]\nWantedBy=local-fs.target\n")
    for file in (*PACKAGING.glob("*.service"), *PACKAGING.glob("*.timer")):
        shutil.copyfile(file, directory / file.name.partition(".")[2])
    for unit in list(directory.iterdir()):
        for target in re.findall(r"WantedBy=(.+)", unit.read_text()):
            (directory / f"{target}.wants").mkdir(exist_ok=True)
            (directory / f"{target}.wants" / unit.name).symlink_to(unit)
    directory.chmod(0o755)
    done = subprocess.run(["/lib/systemd/systemd", "--test", "--system", "--unit=multi-user.target", "--no-pager"],
                          env={"SYSTEMD_UNIT_PATH": f"{directory}:/lib/systemd/system"}, cwd="/",
                          user=65534 if os.geteuid() == 0 else None, capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "conclave" not in done.stderr, done.stderr
    return dict(re.findall(r"(?m)^\t\S+ Unit (\S+):\n((?:\t\t.*\n)+)", done.stdout))


class Boot(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        os.umask(0o022)
        cls.units = planned_boot(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))

    def values(self, unit, name):
        return set(re.findall(rf"(?m)^\t+{name}: (\S+)", self.units[unit]))

    def test_the_member_waits_for_its_data_mount_and_the_basic_system(self):
        self.assertLessEqual({DATA_MOUNT, "sysinit.target"}, self.values("conclave.service", "Requires"))
        self.assertLessEqual({DATA_MOUNT, "basic.target"}, self.values("conclave.service", "After"))

    def test_the_boot_does_not_wait_for_a_quorum(self):
        self.assertEqual(self.values("conclave.service", "WantedBy"), {"multi-user.target"})
        for unit in ("conclave.service", "conclave-backup.service"):
            self.assertEqual(self.values(unit, "Before"), {"shutdown.target"})
            self.assertEqual(self.values(unit, "Conflicts"), {"shutdown.target"})
        self.assertEqual(self.values("conclave-gateway.service", "Type"), {"exec"})

    def test_a_rolling_restart_can_wait_for_each_member(self):
        self.assertEqual(self.values("conclave.service", "Type"), {"notify"})

    def test_only_the_timer_starts_a_backup(self):
        self.assertEqual(self.values("conclave-backup.timer", "WantedBy"), {"timers.target"})
        self.assertEqual(self.values("conclave-backup.timer", "Triggers"), {"conclave-backup.service"})
        self.assertEqual(self.values("conclave-backup.service", "WantedBy"), set())


if __name__ == "__main__":
    unittest.main()
