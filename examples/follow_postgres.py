#!/usr/bin/python3
"""Keeps the table `hashes` of a PostgreSQL equal to the hashes in database 0 of a cluster.

usage: follow_postgres.py CONNINFO [OPTION OF lockstep follow]...

Each restore point is one transaction, which also stores the position. So the table only has states that the cluster
has had, and the script may be killed at any time.
"""
import base64
import json
import os
import subprocess
import sys
from typing import Any

import psycopg2  # type: ignore[import]


def raw(text: str | dict[str, str]) -> bytes:
    return text.encode() if isinstance(text, str) else base64.b64decode(text["base64"])


def apply(sql: psycopg2.extensions.cursor, line: dict[str, Any]) -> None:
    if line.get("mark") == "snapshot" or (line.get("change") == "flush" and line["db"] == 0):
        sql.execute("DELETE FROM hashes")
    if "key" not in line or line["db"] != 0:
        return
    key = raw(line["key"])
    if line["change"] != "update":
        sql.execute("DELETE FROM hashes WHERE key = %s", [key])
    for item in line.get("items", []) if line["type"] == "hash" else []:
        sql.execute("DELETE FROM hashes WHERE key = %s AND field = %s", [key, raw(item["field"])])
        if not item.get("deleted"):
            sql.execute("INSERT INTO hashes VALUES (%s, %s, %s)", [key, raw(item["field"]), raw(item["value"])])


def main() -> int:
    connection = psycopg2.connect(sys.argv[1])
    sql = connection.cursor()
    sql.execute("""CREATE TABLE IF NOT EXISTS hashes (key bytea, field bytea, value bytea, PRIMARY KEY (key, field));
                   CREATE TABLE IF NOT EXISTS followed AS SELECT 'snapshot'::text AS position;
                   SELECT position FROM followed""")
    command = [os.environ.get("LOCKSTEP_PROGRAM", "lockstep"), "follow", "--to", "-", "--from", sql.fetchone()[0]]
    connection.commit()
    with subprocess.Popen(command + sys.argv[2:], stdout=subprocess.PIPE) as follow:
        for line in map(json.loads, follow.stdout or []):
            apply(sql, line)
            if line.get("mark") == "point":
                sql.execute("UPDATE followed SET position = %s", [line["position"]])
                connection.commit()
    return follow.returncode


if __name__ == "__main__":
    sys.exit(main())
