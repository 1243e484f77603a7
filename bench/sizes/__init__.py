"""The benchmarks of full_size.py."""
