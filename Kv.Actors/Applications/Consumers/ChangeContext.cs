namespace Kv.Actors.Consumers;

/// <summary>The reads and writes of the handler for one change. They join the batch only if the handler succeeds. Thread-safe.</summary>
/// <param name="batch">The uncommitted writes for earlier changes.</param>
internal sealed class ChangeContext(ConsumerRun run, WriteSet batch)
{
    private readonly WriteSet _own = new();
    private bool _isClosed;

    public CancellationToken Ended => run.Ended;

    public async Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key)
    {
        RequireKey(key);
        lock (_own)
        {
            ThrowIfClosed();
            if ((_own.Find(key) ?? _own.NoteRead(key, batch.Find(key))) is { } known)
            {
                return known.Value;
            }
        }

        var (found, _) = await run.GetAsync(key);
        lock (_own)
        {
            ThrowIfClosed();
            var read = _own.Find(key) ?? _own.NoteRead(key, new WriteSet.Known(found[0]?.Value, found[0]?.ModRevision ?? 0));
            return read!.Value;
        }
    }

    public void Put(byte[] key, ReadOnlyMemory<byte> value) => Write(key, writes => writes.Set(key, value));

    /// <param name="end">As in a request: empty for one key, and a zero byte for all keys from the first.</param>
    public void Delete(byte[] key, byte[] end) => Write(key, writes => writes.Delete(key, end));

    /// <summary>Ends the handler's access, and returns its writes.</summary>
    public WriteSet Close()
    {
        lock (_own)
        {
            _isClosed = true;
            return _own;
        }
    }

    private static void RequireKey(byte[] key)
    {
        if (key.Length == 0)
        {
            throw new ArgumentException("A key cannot be empty.", nameof(key));
        }
    }

    private void Write(byte[] key, Action<WriteSet> write)
    {
        RequireKey(key);
        lock (_own)
        {
            ThrowIfClosed();
            write(_own);
        }
    }

    private void ThrowIfClosed()
    {
        if (_isClosed)
        {
            throw new InvalidOperationException("The handler of this change has returned. Await all work that uses its context.");
        }
    }
}
