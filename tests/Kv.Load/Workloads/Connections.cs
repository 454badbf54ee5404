using Kv.Load.Http2;
using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Several connections to one server, closed together.</summary>
internal sealed class Connections : List<GrpcConnection>, IDisposable
{
    private Connections()
    {
    }

    /// <summary>Opens <paramref name="count"/> connections, distributed over the members, starting with the leader.</summary>
    public static async Task<Connections> OpenAsync(Target server, int count, int streamWindow = int.MaxValue)
    {
        var connections = new Connections();
        try
        {
            for (var i = 0; i < count; i++)
            {
                connections.Add(await GrpcConnection.ConnectAsync(server.Clients[i % server.Clients.Count], server.Access, streamWindow));
            }

            return connections;
        }
        catch
        {
            connections.Dispose();
            throw;
        }
    }

    /// <summary>Fails <paramref name="counter"/> when one of them breaks.</summary>
    public void FailWhenBroken(Counter counter)
    {
        foreach (var connection in this)
        {
            _ = WatchAsync(connection, counter);
        }
    }

    /// <exception cref="InvalidDataException">One of them has received a wrong response.</exception>
    public void ThrowIfWrong() => Find(static connection => connection.Ended.IsFaulted)?.Ended.GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Dispose() => ForEach(static connection => connection.Dispose());

    private static async Task WatchAsync(GrpcConnection connection, Counter counter)
    {
        try
        {
            if (await connection.Ended is { } reason)
            {
                counter.Fail(new IOException("A connection broke.", reason));
            }
        }
        catch (InvalidDataException wrong)
        {
            counter.Fail(wrong);
        }
    }
}
