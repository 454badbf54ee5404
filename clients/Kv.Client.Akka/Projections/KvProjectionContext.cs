namespace Kv.Client.Akka;

/// <summary>A handler's access to its read model in the store. Its writes commit together with the offset, or not at all.</summary>
/// <remarks>Keys are relative to the projection's prefix. Use it only until the handler's task has completed.</remarks>
/// <example><code>
/// async Task RememberAsync(Akka.Persistence.Query.EventEnvelope envelope, KvProjectionContext context)
/// {
///     if (await context.GetAsync($"first/{envelope.PersistenceId}") is null)
///     {
///         context.Put($"first/{envelope.PersistenceId}", $"{envelope.Event}");
///     }
///
///     context.Delete($"idle/{envelope.PersistenceId}");
///     Console.WriteLine(context.Services.GetService(typeof(IHostEnvironment)));
/// }
/// </code></example>
public sealed class KvProjectionContext
{
    private readonly ReadModel? _model;
    private readonly Dictionary<KvBytes, KvBytes?> _writes = [];
    private bool _isClosed;

    /// <param name="model">Null for a projection that has its offset in its own database.</param>
    internal KvProjectionContext(ReadModel? model, IServiceProvider services, CancellationToken cancellationToken)
    {
        _model = model;
        Services = services;
        CancellationToken = cancellationToken;
    }

    /// <summary>The application's services. Create a scope for scoped services.</summary>
    public IServiceProvider Services { get; }

    /// <summary>Cancelled when this process stops running the projection.</summary>
    public CancellationToken CancellationToken { get; }

    /// <summary>Reads a key, with all earlier writes of the projection; null if it does not exist.</summary>
    public ValueTask<KvBytes?> GetAsync(KvBytes key)
    {
        lock (_writes)
        {
            ThrowIfUnusable();
            if (_writes.TryGetValue(key, out var written))
            {
                return ValueTask.FromResult(written);
            }
        }

        return _model!.GetAsync(key, CancellationToken);
    }

    /// <summary>Sets a key.</summary>
    public void Put(KvBytes key, KvBytes value) => Write(key, (KvBytes)value.Span);

    /// <summary>Deletes a key, if it exists.</summary>
    public void Delete(KvBytes key) => Write(key, null);

    /// <summary>Ends the handler's access, and returns its writes. Null stands for a deletion.</summary>
    internal Dictionary<KvBytes, KvBytes?> Close()
    {
        lock (_writes)
        {
            _isClosed = true;
            return _writes;
        }
    }

    private void Write(KvBytes key, KvBytes? value)
    {
        lock (_writes)
        {
            ThrowIfUnusable();
            _writes[key.Span] = value;                         // copies the key, whose buffer the caller may reuse before the commit
        }
    }

    private void ThrowIfUnusable()
    {
        if (_model is null)
        {
            throw new InvalidOperationException("A projection with LoadOffset has no read model in the store, which could not commit with its offset.");
        }

        if (_isClosed)
        {
            throw new InvalidOperationException("The handler of this event has returned. Await all work that uses its context.");
        }
    }
}
