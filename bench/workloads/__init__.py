"""The workloads of compare.py."""
