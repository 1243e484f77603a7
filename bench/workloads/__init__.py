"""The workloads of compare.py, and the parts that other benchmarks share with it."""
