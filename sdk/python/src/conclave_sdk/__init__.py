"""Service discovery, locks, elections and configuration reload with Conclave or etcd. Durations are in seconds."""
from ._ffi import version as _version
from ._keys import KeyValue, KeyValues
from .candidates import AsyncCandidate, Candidate
from .claims import AsyncClaim, Claim
from .clients import AsyncClient, Client
from .configuration import AsyncConfig, Config, Release
from .connection import Connection as Connection
from .connection import ConnectionState
from .discovery import AsyncDiscovery, Balancer, Discovery, Instance, Pick
from .elections import AsyncLeadership, AsyncLeaderView, Leader, Leadership, LeaderView
from .errors import Closed, Code, DeadlineExceeded, Error, LockHeld, LockLost, Outcome, QueueEmpty, WatchGap
from .leases import AsyncLease, Lease
from .locks import AsyncLock, Lock
from .mutexes import AsyncMutex, Mutex, ReadWriteLock
from .queues import AsyncPriorityQueue, AsyncWorkQueue, PriorityQueue, WorkQueue
from .registration import AsyncRegistration, Health, Registration, RegistrationState
from .transactions import Compare, Delete, Get, Operation, Put, TxnResult
from .watches import AsyncWatch, Event, Watch

__version__ = _version

__all__ = [
    "AsyncCandidate", "AsyncClaim", "AsyncClient", "AsyncConfig", "AsyncDiscovery", "AsyncLeaderView",
    "AsyncLeadership", "AsyncLease", "AsyncLock", "AsyncMutex", "AsyncPriorityQueue", "AsyncRegistration", "AsyncWatch",
    "AsyncWorkQueue", "Balancer", "Candidate", "Claim", "Client", "Closed", "Code", "Compare", "Config",
    "ConnectionState", "DeadlineExceeded", "Delete", "Discovery", "Error", "Event", "Get", "Health", "Instance",
    "KeyValue", "KeyValues", "Leader", "LeaderView", "Leadership", "Lease", "Lock", "LockHeld", "LockLost", "Mutex",
    "Operation", "Outcome", "Pick", "PriorityQueue", "Put", "QueueEmpty", "ReadWriteLock", "Registration",
    "RegistrationState", "Release", "TxnResult", "Watch", "WatchGap", "WorkQueue",
]
