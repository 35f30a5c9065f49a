// Preloaded into each service, so that none stays behind if the launcher is killed.
process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
