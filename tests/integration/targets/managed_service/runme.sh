#!/usr/bin/env bash
set -eux
export PYTHONPATH="../../../..:${PYTHONPATH:-}"
exec python local_servers.py
