using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree.Wire;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>The list of connections in <c>cons</c> and <c>stat</c>, and its reset by <c>crst</c>.</summary>
internal static class ConnectionsReport
{
    public static IEnumerable<string> Lines(ConnectionServices services, bool withSessions)
    {
        foreach (var connection in services.Dispatcher.Connections())
        {
            var traffic = connection.Statistics;
            var isReading = connection.IsBacklogged ? 0 : 1;
            var counts = Text($"queued={connection.Outstanding},recved={traffic.Received},sent={traffic.Sent}");
            var session = withSessions ? SessionOf(connection, services) : "";
            yield return Line($" /{connection.Socket.Remote}[{isReading}]({counts}{session})");
        }

        yield return "\n";
    }

    /// <summary>Resets the figures of all connections, and returns the reply.</summary>
    public static string Reset(ConnectionServices services)
    {
        foreach (var connection in services.Dispatcher.Connections())
        {
            connection.ResetStatistics();
        }

        return "Connection stats reset.\n";
    }

    private static string SessionOf(ClientConnection connection, ConnectionServices services)
    {
        if (connection.Session is not { } session)
        {
            return "";
        }

        var traffic = connection.Statistics;
        var latency = traffic.LatencyTicks;
        var operation = traffic.HasReplied ? NameOf(traffic.LastType) : "NA";
        var replied = traffic.HasReplied ? UnixMilliseconds(traffic.LastReply, services) : 0;
        return string.Concat(
            Text($",sid=0x{session.Id:x},lop={operation},est={connection.OpenedUnixMilliseconds},to={session.TimeoutMilliseconds}"),
            traffic.LastXid < 0 ? "" : Text($",lcxid=0x{traffic.LastXid:x}"),
            Text($",lzxid=0x{traffic.LastZxid:x},lresp={replied},llat={Milliseconds(latency.Last)}"),
            Text($",minlat={Milliseconds(latency.Min)},avglat={Milliseconds(traffic.MeanLatencyTicks)},maxlat={Milliseconds(latency.Max)}"));
    }

    private static long UnixMilliseconds(MonotonicTime time, ConnectionServices services) =>
        (services.Store.Clock.GetUtcNow() - services.Now.Since(time)).ToUnixTimeMilliseconds();

    private static string NameOf(OpCode? type) => type switch
    {
        null => "SESS",
        OpCode.Ping => "PING",
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => "CREA",
        OpCode.Delete => "DELE",
        OpCode.Exists => "EXIS",
        OpCode.GetData => "GETD",
        OpCode.SetData => "SETD",
        OpCode.GetAcl => "GETA",
        OpCode.SetAcl => "SETA",
        OpCode.GetChildren or OpCode.GetChildren2 => "GETC",
        OpCode.GetAllChildrenNumber => "GETACN",
        OpCode.GetEphemerals => "GETE",
        OpCode.Sync => "SYNC",
        OpCode.Multi => "MULT",
        OpCode.MultiRead => "MLTR",
        OpCode.SetWatches => "SETW",
        OpCode.SetWatches2 => "STW2",
        OpCode.AddWatch => "ADDW",
        OpCode.CheckWatches => "CHKW",
        OpCode.RemoveWatches => "REMW",
        OpCode.WhoAmI => "HOMI",
        OpCode.CloseSession => "CLOS",
        _ => "NA",
    };
}
