using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Receives the events of connections for the log and the audit log. Thread-safe.</summary>
internal interface IConnectionLog
{
    /// <summary>The member has closed a connection for a reason that an operator should know.</summary>
    void Closed(ClientConnection connection, string reason);

    /// <summary>Write requests were proposed.</summary>
    /// <param name="connection">Their connection.</param>
    /// <param name="requests">Their frames.</param>
    /// <param name="results">Their results; null if it is unknown whether they were applied.</param>
    ValueTask WroteAsync(ClientConnection connection, IReadOnlyList<byte[]> requests, IReadOnlyList<WriteResult>? results);

    /// <summary>A client has opened or closed its session.</summary>
    ValueTask SessionChangedAsync(ClientConnection connection, bool isOpened);

    /// <summary>A SASL login or an auth request has failed, or a client has sent a wrong password for the super user.</summary>
    ValueTask LoginFailedAsync(ClientConnection connection, string user);

    /// <summary>A request other than a ping was answered. It is called for every request, so it must be fast.</summary>
    void Answered(ClientConnection connection, bool isWrite, MonotonicTime received, TimeSpan took)
    {
    }
}
