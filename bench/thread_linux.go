package main

import "syscall"

// thisThread makes spent count the processor time of the calling thread.
const thisThread = syscall.RUSAGE_THREAD
