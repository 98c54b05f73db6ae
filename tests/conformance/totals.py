#!/usr/bin/env python3
"""Run seconds by container from an export of usage, as DuckDB adds them up: totals.py DIR

pyarrow, which pandas reads with, must find the same in the directory as it is. So must Spark, if $E2L_SPARK_PYTHON names a Python that
has it. scripts/test-long.sh installs that.
"""
import json
import os
import subprocess
import sys

import duckdb
import pyarrow.parquet

SPARK = """
import sys
from pyspark.sql import SparkSession
spark = SparkSession.builder.master("local[1]").config("spark.driver.host", "127.0.0.1").config("spark.ui.enabled", "false").getOrCreate()
print(spark.read.parquet(sys.argv[1]).selectExpr("sum(run_seconds)").first()[0])
"""

directory = f"{sys.argv[1]}/usage"
rows = duckdb.sql(f"""
    SELECT name, sum(run_seconds)::VARCHAR, sum(run_seconds_most)::VARCHAR, sum(cpu_seconds)::VARCHAR, count(DISTINCT month)
    FROM read_parquet('{directory}/**/*.parquet', hive_partitioning = true) GROUP BY name ORDER BY name
""").fetchall()
total = sum(float(row[1]) for row in rows)
assert float(sum(pyarrow.parquet.read_table(directory)["run_seconds"].to_pylist())) == total
if python := os.environ.get("E2L_SPARK_PYTHON"):
    assert float(subprocess.check_output([python, "-c", SPARK, directory], stderr=subprocess.DEVNULL)) == total
print(json.dumps(rows))
