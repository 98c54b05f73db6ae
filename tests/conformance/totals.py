#!/usr/bin/env python3
"""Run seconds by container from an export of usage, as DuckDB adds them up: totals.py DIR"""
import json
import sys

import duckdb

rows = duckdb.sql(f"""
    SELECT name, sum(run_seconds)::VARCHAR, sum(run_seconds_most)::VARCHAR, sum(cpu_seconds)::VARCHAR, count(DISTINCT month)
    FROM read_parquet('{sys.argv[1]}/usage/**/*.parquet', hive_partitioning = true) GROUP BY name ORDER BY name
""").fetchall()
print(json.dumps(rows))
