"""Runs the real .ci/run, scripts/test and scripts/lint on a miniature project with one planted fault at a time."""
import json
import os
import re
import select
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(miniature NONE)
enable_testing()
include(cmake/tests.cmake)
foreach(label unit sim fuzz sdk_process threads threads_cluster transport stress clients packaging browser toolchains tooling)
  add_test(NAME ${label} COMMAND true)
  set_tests_properties(${label} PROPERTIES LABELS ${label})
endforeach()
add_test(NAME sdk_stress COMMAND true)
set_tests_properties(sdk_stress PROPERTIES LABELS "sdk_process;stress")
"""
UNQUOTED_VARIABLE = "#!/bin/sh\nls $1\n"
UNGUARDED_ACCESS = ('struct __attribute__((capability("mutex"))) Mutex {}; '
                    "struct Counter { Mutex mutex; int count __attribute__((guarded_by(mutex))); void add() { ++count; } };\n")


class CiTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for directory in (".ci", "cmake", "scripts"):
            shutil.copytree(ROOT / directory, self.root / directory)
        shutil.copy(ROOT / "CMakePresets.json", self.root)
        self.write("scripts/install-deps", "#!/bin/sh\n")
        self.write(".gitignore", "build\n")
        self.write("old.sh", UNQUOTED_VARIABLE)
        self.write("old.h", "#pragma once\n")
        self.git("init")
        self.commit()
        self.git("tag", "first")
        self.write("scripts/releases.txt", "0.1.0 first\n")

    def write(self, name, text):
        (self.root / name).write_text(text)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments], cwd=self.root,
                       env={**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}, check=True, capture_output=True)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-m", "change")

    def run_ci(self, cmake="", stages=(), **environment):
        self.write("CMakeLists.txt", PROJECT + cmake)
        return subprocess.run([self.root / ".ci/run", *stages], env={**os.environ, **environment}, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200,
                              check=False)

    def run_with_test(self, script, when="TRUE", timeout=60):
        return self.run_ci(f"""if({when})
            add_test(NAME planted COMMAND sh -c {json.dumps(script)})
            set_tests_properties(planted PROPERTIES LABELS threads TIMEOUT {timeout})
            endif()""", stages=("tests", "tsan"))

    def ran(self, step):
        return re.findall(r"Test +#\d+: (\w+)", (self.root / f"build/ci/{step}.log").read_text())

    def expect_failure(self, result, step, cause):
        self.assertEqual(result.returncode, 1, result.stdout)
        self.assertEqual(result.stdout.splitlines()[-1], f"ci: failed: {step}")
        self.assertIn(cause, result.stdout)

    def test_passes_and_names_skipped_tests(self):
        result = self.run_with_test("echo SKIPPED: planted: no privilege")
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertIn("\nSKIPPED: planted: no privilege\n", result.stdout)

    def test_named_stages_only(self):
        result = self.run_ci("add_test(NAME planted COMMAND false)", stages=("fuzz", "lint", "fuzz"))
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertEqual(re.findall(r"ci: (\S+): ok", result.stdout), ["packages", "lint", "fuzz-build", "fuzz"])

    def test_first_tier(self):
        result = self.run_ci()
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertEqual(re.findall(r"ci: (\S+): ok", result.stdout),
                         ["packages", "lint", "tests", "tooling", "asan-sdk-build", "asan-sdk"])
        self.assertEqual(result.stdout.count("100% tests passed"), 3)

    def test_stops_at_the_first_failure(self):
        result = self.run_ci("add_test(NAME planted COMMAND false)")
        self.expect_failure(result, "tests", "\nci: to continue after a fix: .ci/run tests tooling asan-sdk\n")
        self.assertCountEqual(os.listdir(self.root / "build/ci"), ["packages.log", "lint.log", "tests.log"])

    def test_each_test_of_the_release_build_runs_in_one_stage(self):
        result = self.run_ci(stages=("full",))
        self.assertEqual(result.returncode, 0, result.stdout)
        declared = subprocess.check_output(["ctest", "--test-dir", self.root / "build", "-N"], text=True)
        suites = ("stress", "clients", "packaging", "browser", "toolchains", "tooling")
        self.assertCountEqual([test for step in ("tests", *suites) for test in self.ran(step)],
                              re.findall(r"Test +#\d+: (\w+)", declared))
        for suite in suites:
            self.assertIn(suite, self.ran(suite))

    def test_the_asan_stages_divide_the_tests(self):
        result = self.run_ci("add_test(NAME sim_sdk_test COMMAND true)\nset_property(TEST sim_sdk_test PROPERTY LABELS unit)",
                             stages=("asan",))
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertEqual([sorted(self.ran(step)) for step in ("asan-sdk", "asan-rest", "asan-rest-stress")],
                         [["sdk_process", "sim_sdk_test"], ["unit"], ["sdk_stress"]])

    def test_a_test_without_a_stage_is_reported(self):
        self.write("scripts/test", (ROOT / "scripts/test").read_text().replace("further='", "further='new_suite|"))
        self.write("CMakeLists.txt", PROJECT + """
            conclave_long_test(long_test true)
            add_test(NAME configuration CONFIGURATIONS nightly COMMAND true)
            foreach(name disabled label setup)
              add_test(NAME ${name} COMMAND true)
            endforeach()
            set_property(TEST disabled PROPERTY DISABLED ON)
            set_property(TEST label PROPERTY LABELS new_suite)
            set_property(TEST setup PROPERTY FIXTURES_SETUP program)
            if(CONCLAVE_SANITIZE)
              add_test(NAME sanitizer_only COMMAND true)
            elseif(CONCLAVE_TRANSPORT)
              add_test(NAME transport_only COMMAND true)
            endif()""")
        result = subprocess.run([sys.executable, ROOT / "tests/checks/stages_test.py", self.root], capture_output=True,
                                text=True, timeout=200, check=False)
        self.assertEqual(result.returncode, 1, result.stdout)
        self.assertEqual(re.findall(r"ERROR: (\w+) belongs to no stage", result.stderr),
                         ["configuration", "disabled", "label", "sanitizer_only", "transport_only"], result.stderr)
        self.assertIn("ERROR: setup sets up a fixture", result.stderr)

    def test_default_run_is_the_same_in_ci(self):
        self.write("CMakeLists.txt", PROJECT)
        for ci in ("", "true"):
            output = subprocess.check_output([self.root / "scripts/test"], env={**os.environ, "CI": ci}, text=True, timeout=200)
            self.assertCountEqual(re.findall(r"Test +#\d+: (\w+)", output),
                                  ["unit", "sim", "fuzz", "sdk_process", "threads", "threads_cluster", "transport"])

    def test_the_stage_stops_repeats_the_default_run_with_random_stops(self):
        result = self.run_ci(stages=("tests", "stops"))
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertCountEqual(self.ran("stops"), self.ran("tests"))
        self.assertIn("random_stops: made", (self.root / "build/ci/stops.log").read_text())

    def test_the_stage_seeds_runs_every_seed(self):
        self.write("record", f"echo ${{CONCLAVE_SAMPLE_STRIDE:-1}} ${{CONCLAVE_FAULT_STRIDE:-1}} >>{self.root}/strides\n")
        result = self.run_ci(f"""add_test(NAME planted COMMAND sh {self.root}/record)
            set_tests_properties(planted PROPERTIES LABELS "cpu;threads")""", stages=("tests", "seeds", "tsan"),
                             CONCLAVE_SAMPLE_STRIDE="9", CONCLAVE_FAULT_STRIDE="9")
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertEqual((self.root / "strides").read_text().splitlines(), ["5 15", "1 5", "5 1"])

    def test_failure_of_a_build(self):
        result = self.run_ci("if(CONCLAVE_FUZZ)\nmessage(FATAL_ERROR planted)\nendif()", stages=("browser", "fuzz"))
        self.expect_failure(result, "fuzz-build", "planted")
        self.assertNotIn("ci: fuzz:", result.stdout)

    def test_interrupt_stops_the_step(self):
        os.mkfifo(self.root / "running")
        self.write("block", f"exec >{self.root}/running; echo; exec sleep 300\n")
        self.write("CMakeLists.txt", PROJECT + f"execute_process(COMMAND sh {self.root}/block)")
        with subprocess.Popen([self.root / ".ci/run", "browser", "fuzz"], stdout=subprocess.DEVNULL) as ci, \
                (self.root / "running").open() as running:
            self.assertEqual(running.read(1), "\n")
            ci.terminate()
            self.assertEqual(ci.wait(100), 130)
            self.assertEqual(select.select([running], [], [], 100)[0], [running], "a step still holds the pipe open")

    def test_unknown_stage_lists_the_stages_and_the_workflow_has_them_all(self):
        workflow = re.search(r"stage: \[(.*)\]", (ROOT / ".github/workflows/ci.yml").read_text())[1].replace(",", "")
        result = self.run_ci(stages=("lint", "test"))
        self.assertEqual((result.returncode, result.stdout), (2, f"ci: unknown stage 'test'; use 'full' or any of: {workflow}\n"))

    def test_missing_toolchain_fails_in_ci_only(self):
        for stage in ("tests", "asan-rest"):
            result = self.run_ci('conclave_skip_tests("Go is not installed" planted SCRIPTS CMakeLists.txt)', stages=(stage,))
            self.expect_failure(result, stage, "ERROR: planted: Go is not installed")
        output = subprocess.check_output([self.root / "scripts/test"], env={**os.environ, "CI": ""}, text=True, timeout=200)
        self.assertIn("\nSKIPPED: planted: Go is not installed\n", output)
        self.assertIn(f'REQUIRED_FILES "{self.root}/CMakeLists.txt"', (self.root / "build/CTestTestfile.cmake").read_text())

    def test_hang_under_a_sanitizer(self):
        self.expect_failure(self.run_with_test("sleep 100", when="CONCLAVE_SANITIZE", timeout=1), "tsan", "Timeout")

    def test_failed_assertion_is_repeated_at_the_end(self):
        script = "seq 500 && echo planted_test.cc:7: Failure && echo wrong value && seq 500 && false"
        result = self.run_with_test(script, when="CONCLAVE_SANITIZE")
        self.expect_failure(result, "tsan", "planted (Failed)")
        self.assertIn("planted_test.cc:7: Failure\nwrong value", "\n".join(result.stdout.splitlines()[-12:]))

    def test_failure_with_the_second_transport_only(self):
        result = self.run_ci("""if(CONCLAVE_TRANSPORT STREQUAL cpprestsdk)
            add_test(NAME sdk_planted COMMAND false)
            set_tests_properties(sdk_planted PROPERTIES LABELS transport)
            endif()""", stages=("tests", "cpprestsdk"))
        self.expect_failure(result, "cpprestsdk", "sdk_planted (Failed)")
        self.assertNotIn("CONCLAVE_TRANSPORT", (self.root / "build/CMakeCache.txt").read_text())

    def test_empty_label(self):
        result = self.run_ci("set_property(TEST fuzz PROPERTY LABELS renamed)", stages=("fuzz",))
        self.expect_failure(result, "fuzz", "No tests were found")

    def test_failure_on_the_first_run_only(self):
        result = self.run_with_test(f"! mkdir {self.root}/ran")
        self.expect_failure(result, "tests", "planted (Failed)")

    def test_sanitizer_report_from_a_child_process(self):
        script = "echo data race >$(printenv TSAN_OPTIONS | sed -E 's/.*log_path=.(.*)./\\1/').1"
        self.expect_failure(self.run_with_test(script, when="CONCLAVE_SANITIZE"), "tsan", "data race")

    def test_time_limit(self):
        result = self.run_ci(CONCLAVE_CI_SECONDS="0")
        self.assertEqual(result.returncode, 1)
        self.assertIn("time limit", result.stdout)

    def test_time_limit_stops_a_running_step(self):
        self.write("scripts/install-deps", "#!/bin/sh\nexec sleep 300\n")
        self.expect_failure(self.run_ci(CONCLAVE_CI_SECONDS="2"), "packages", "the time limit of 2 s was reached")

    def test_installation_can_prompt_for_a_password(self):
        self.write("scripts/install-deps", "#!/bin/sh\n[ -e password ] || head -n 1 /dev/tty >password\n")
        self.write("CMakeLists.txt", PROJECT)
        subprocess.run(["script", "-qec", ".ci/run fuzz", os.devnull], cwd=self.root, input=b"secret\n", capture_output=True,
                       env={**os.environ, "CONCLAVE_CI_SECONDS": "60"}, timeout=200, check=True)
        self.assertEqual((self.root / "password").read_text(), "secret\n")

    def test_lint_finding_in_a_new_file_but_not_in_a_moved_one(self):
        self.git("mv", "old.sh", "moved.sh")
        self.commit()
        self.write("moved.sh", "#!/bin/bash\ncat --number --squeeze-blank $2\n")
        self.commit()
        self.write("new.sh", UNQUOTED_VARIABLE)
        result = self.run_ci()
        self.expect_failure(result, "lint", "In new.sh")
        self.assertNotIn("moved.sh", result.stdout)

    def test_lint_findings_in_batched_cpp_files(self):
        if not shutil.which("clang-tidy-22"):  # .ci/run installs it
            print("SKIPPED: ci_self_test: the lint case needs clang-tidy")
            return
        shutil.copy(ROOT / ".clang-tidy", self.root)
        (self.root / "src").mkdir()
        self.write("CMakeLists.txt", "cmake_minimum_required(VERSION 4.4)\nproject(miniature CXX)\n"
                   "set(CMAKE_EXPORT_COMPILE_COMMANDS ON)\nadd_library(code src/a.cc src/b.cc)\n")
        clean = {"a.h": "#pragma once\nnamespace lib { int f(); }\n", "alone.h": "#pragma once\n",
                 "a.cc": '#include "a.h"\n', "b.cc": '#include "a.h"\nusing lib::f;\nint g() { return f(); }\n'}

        def lint(changes, *options):
            for name, text in clean.items():
                self.write(f"src/{name}", text + changes.get(name, ""))
            return subprocess.run([self.root / "scripts/lint", *options], capture_output=True, text=True, timeout=200,
                                  check=False, env={**os.environ, "XDG_CACHE_HOME": str(self.root / "build/cache")})

        result = lint({})
        self.assertEqual((result.returncode, result.stdout), (0, ""), result.stderr)
        for cached in (False, True):
            result = lint(dict.fromkeys(("a.cc", "b.cc"), "static int same_name = 0;\n"))
            self.assertEqual((result.returncode, "splitting" in result.stdout), (0, not cached), result.stdout)
        for name, text, check in (*((name, "int* pointer = 0;\n", "modernize-use-nullptr") for name in clean),
                                  *((name, UNGUARDED_ACCESS, "thread-safety-analysis") for name in clean)):
            result = lint({name: text})
            self.assertEqual(result.returncode, 1, (name, result.stdout))
            self.assertRegex(result.stdout, rf"src/{name}:{clean[name].count(chr(10)) + 1}:\d+: error: .*{check}")
        self.assertEqual(lint({name: text}).returncode, 1, "a failure was cached")
        unused = {"a.cc": "using lib::f;\n", "b.cc": "// changed, so that it is in the batch\n"}
        self.assertEqual(lint({}, "--unused-using").returncode, 0)
        self.assertEqual(lint(unused).returncode, 0, "b.cc no longer hides it, so the separate pass is not needed")
        result = lint(unused, "--unused-using")
        self.assertEqual(result.returncode, 1, "the result of the other pass was reused")
        self.assertRegex(result.stdout, r"src/a.cc:2:\d+: error: .*misc-unused-using-decls")
        self.write("old.h", UNGUARDED_ACCESS)
        self.assertRegex(lint({"a.cc": '#include "../old.h"\n', "b.cc": "\n"}).stdout, r"old.h:1:\d+: error: .*thread-safety")
        self.write(".clang-tidy", "Checks: modernize-use-trailing-return-type\n")
        self.assertIn("trailing-return-type", lint({}).stdout)


if __name__ == "__main__":
    unittest.main()
