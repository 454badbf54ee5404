using System.Collections.Concurrent;

namespace Kv.Actors.Tenants.Admission;

/// <summary>The connections and watchers of one user.</summary>
internal readonly record struct ClientUsage(string User, int Connections = 0, int Watchers = 0);

/// <summary>Tracks this member's connections and watchers by user, so that they follow a user to another tenant. Thread-safe.</summary>
internal sealed class OpenClients
{
    private readonly ConcurrentDictionary<CancellationToken, string> _connections = new();
    private readonly ConcurrentDictionary<Registration, Func<ClientUsage>> _tracked = new();

    /// <summary>Counts a connection for its first user, until it is closed.</summary>
    /// <param name="closed">Identifies the connection, and is cancelled at its end.</param>
    public void NoteConnection(string user, CancellationToken closed)
    {
        if (closed.CanBeCanceled && !_connections.ContainsKey(closed) && _connections.TryAdd(closed, user))
        {
            closed.UnsafeRegister((_, token) => _connections.TryRemove(token, out var _), null);
        }
    }

    /// <summary>Counts a client until the result is disposed. The function is called for each report, on any thread.</summary>
    public IDisposable Track(Func<ClientUsage> usage)
    {
        var registration = new Registration(this);
        _tracked[registration] = usage;
        return registration;
    }

    public IEnumerable<ClientUsage> List() =>
        _connections.Select(static open => new ClientUsage(open.Value, Connections: 1)).Concat(_tracked.Select(static open => open.Value()));

    private sealed class Registration(OpenClients clients) : IDisposable
    {
        public void Dispose() => clients._tracked.TryRemove(this, out _);
    }
}
