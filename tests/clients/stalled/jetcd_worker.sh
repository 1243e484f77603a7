#!/bin/sh
# Downloads jetcd and runs JetcdWorker.java: jetcd_worker.sh CLASSPATH_FILE
set -eu
here=$(dirname "$0")
mvn -B -q -f "$here/pom.xml" dependency:build-classpath -Dmdep.outputFile="$1" >&2
exec java -cp "$(cat "$1")" "$here/JetcdWorker.java"
