using System.Text.Json;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Audit;
using Kv.Gateway.Logging;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Writes the events of ZooKeeper connections to the log and to the audit log.</summary>
/// <remarks>An audit line never contains data, a password or the hash of one:
/// <code>
///  {"ts":…,"user":"sasl:bob","from":"10.0.0.7:41234","action":"zookeeper-create","session":"0x1f…","path":"/app/lock-0000000007","revision":17}
///  {"ts":…,"user":"","from":…,"action":"zookeeper-multi","session":…,"changes":[{"action":"delete","path":"/a"}],"error":"NoAuth"}
/// </code></remarks>
internal sealed class ConnectionLog(ProtocolContext context) : IConnectionLog
{
    private const int MaxTextLength = 4096;

    private readonly LogRateLimiter _limiter = new(context.Clock);

    /// <inheritdoc/>
    public void Closed(ClientConnection connection, string reason) => Closed(connection.Socket, connection.Session?.Id ?? 0, reason);

    public void Closed(IClientSocket socket, long session, string reason)
    {
        if (!context.Stopping.IsCancellationRequested && _limiter.TryTake(out var unlogged))
        {
            context.Log.ZooKeeperConnectionClosed(FromOf(socket), $"0x{session:x}", reason, unlogged);
        }
    }

    /// <inheritdoc/>
    public ValueTask WroteAsync(ClientConnection connection, IReadOnlyList<byte[]> requests, IReadOnlyList<WriteResult>? results) =>
        context.Audit is null ? ValueTask.CompletedTask : RecordWritesAsync(connection, requests, results);

    /// <inheritdoc/>
    public ValueTask SessionChangedAsync(ClientConnection connection, bool isOpened) =>
        RecordAsync(connection, isOpened ? "open-session" : "close-session", static _ => { });

    /// <inheritdoc/>
    public ValueTask LoginFailedAsync(ClientConnection connection, string user)
    {
        context.FailedLogins.Add(user, nameof(ZooError.AuthFailed), connection.Socket.Remote);
        return RecordAsync(connection, "authenticate", json =>
        {
            json.WriteString("name", Shorten(user));
            json.WriteString("error", nameof(ZooError.AuthFailed));
        });
    }

    /// <inheritdoc/>
    public void Answered(ClientConnection connection, bool isWrite, MonotonicTime received, TimeSpan took)
    {
        if (context.Samples is { } samples && samples.Count(isWrite, received.Nanoseconds))
        {
            Sample(samples, connection, isWrite, took);
        }
    }

    private static void Sample(CallSamples samples, ClientConnection connection, bool isWrite, TimeSpan took)
    {
        var call = new SampledCall(isWrite ? "ZooKeeper/Write" : "ZooKeeper/Read", isWrite, !isWrite, connection.Socket.Remote, "ZooKeeper", took);
        samples.Add(call, () => connection.User.Length > 0 ? connection.User : null);
    }

    private static string FromOf(IClientSocket socket) => socket.Remote?.ToString() ?? "unix";

    /// <summary>Lists the authenticated ids with their schemes, so that they cannot be mistaken for etcd's users.</summary>
    /// <remarks>Any client can claim a digest's name, so the super user has its own first word. Spaces in digest names are escaped for that reason.</remarks>
    private static string UserOf(ClientConnection connection) => (connection.Identities.IsSuper ? "super " : "") + string.Join(
        ' ',
        connection.Identities.All.Where(static id => id.IsAuthenticated)
            .Select(static id => $"{id.Scheme}:{(id.Scheme == Schemes.Digest ? Uri.EscapeDataString(id.User) : id.User)}"));

    private static string Shorten(string text) =>
        text.Length <= MaxTextLength ? text : text[..(char.IsLowSurrogate(text[MaxTextLength]) ? MaxTextLength - 1 : MaxTextLength)];

    private static string ActionOf(OpCode type) => type switch
    {
        OpCode.Delete => "delete",
        OpCode.SetData => "set-data",
        OpCode.SetAcl => "set-acl",
        OpCode.Multi => "multi",
        _ => "create",
    };

    private static void Write(Utf8JsonWriter json, OpCode type, IReadOnlyList<WriteOperation> operations)
    {
        if (type != OpCode.Multi)
        {
            json.WriteString("path", operations is [var only] ? Shorten(only.Path) : "");
            return;
        }

        json.WriteStartArray("changes");
        var changes = operations.Where(static operation => operation.Type != OpCode.Check).ToList();
        foreach (var change in changes.Take(AuditScope.MaxChanges))
        {
            json.WriteStartObject();
            json.WriteString("action", ActionOf(change.Type));
            json.WriteString("path", Shorten(change.Path));
            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (changes.Count > AuditScope.MaxChanges)
        {
            json.WriteNumber("omitted-changes", changes.Count - AuditScope.MaxChanges);
        }
    }

    private async ValueTask RecordWritesAsync(ClientConnection connection, IReadOnlyList<byte[]> requests, IReadOnlyList<WriteResult>? results)
    {
        for (var i = 0; i < requests.Count && results is not { Count: 0 }; i++)
        {
            var (request, result) = (new ClientRequest(requests[i], default), results?[i]);
            if (result is { Revision: > 0 })
            {
                context.Authors?.Add(new ChangeAuthor(result.Revision, UserOf(connection), FromOf(connection.Socket), IsInferred: false));
            }

            await RecordAsync(connection, ActionOf(request.Type), json =>
            {
                Write(json, request.Type, result?.Operations ?? request.ReadOperations());
                if (result is { Revision: > 0 })
                {
                    json.WriteNumber("revision", result.Revision);
                }
                else if (result?.Error != ZooError.None)
                {
                    json.WriteString("error", result?.Error.ToString() ?? "the outcome is unknown");
                }
            }).ConfigureAwait(false);
        }
    }

    private ValueTask RecordAsync(ClientConnection connection, string action, Action<Utf8JsonWriter> write) => context.Audit is not { } audit
        ? ValueTask.CompletedTask
        : audit.Value.RecordAsync(new AuditScope(FromOf(connection.Socket), () => UserOf(connection)), $"zookeeper-{action}", json =>
        {
            json.WriteString("session", $"0x{connection.Session?.Id:x}");
            write(json);
        });
}
