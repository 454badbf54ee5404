using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Testing;

namespace Kv.Load.Workloads;

/// <summary>Reads back what a load has stored, and checks every byte. Call it after the measurement, because it fills the server's caches.</summary>
internal static class StoredValues
{
    private const string Range = "/etcdserverpb.KV/Range";
    private const int FirstPageKeys = 16, MaxPageKeys = 20_000, PageBytes = 16 << 20;

    /// <summary>Returns the server's current revision.</summary>
    public static async Task<long> RevisionAsync(Target server)
    {
        using var connections = await Connections.OpenAsync(server, 1);
        var counted = await UnaryCall.CallAsync(connections[0], Range, KvWorkloads.MakeCount(new byte[128], "none/").ToArray());
        return ProtoFields.FindNumber(ProtoFields.Find(counted, 1), 3);
    }

    /// <summary>Checks each member's copy of the keys that <see cref="Keys"/> has made.</summary>
    /// <param name="afterRevision">Older values are left out, because another program may have written them.</param>
    /// <exception cref="InvalidDataException">A value is wrong.</exception>
    public static async Task CheckAsync(Target server, long afterRevision = 0)
    {
        using var connections = await Connections.OpenAsync(server, server.Clients.Count);
        foreach (var connection in connections)
        {
            await CheckAsync(connection, from: [0], end: [0], afterRevision);
        }
    }

    /// <summary>Checks only a prefix, for a user who may read no more.</summary>
    public static Task CheckAsync(GrpcConnection connection, string prefix) =>
        CheckAsync(connection, System.Text.Encoding.ASCII.GetBytes(prefix), KvWorkloads.EndOf(prefix), afterRevision: 0);

    /// <returns>The key after the page's last.</returns>
    internal static byte[] CheckPage(ReadOnlySpan<byte> page, long afterRevision)
    {
        const int Entries = 2, Key = 1, ModRevision = 3, Value = 5;
        ReadOnlySpan<byte> key = [];
        for (var fields = new ProtoFields(page); fields.Next();)
        {
            if (fields.Field != Entries)
            {
                continue;
            }

            key = ProtoFields.Find(fields.Bytes, Key);
            if (Keys.IsOwn(key) && ProtoFields.FindNumber(fields.Bytes, ModRevision) > afterRevision)
            {
                TestValues.Check(key, ProtoFields.Find(fields.Bytes, Value));
            }
        }

        return [.. key, 0];
    }

    private static async Task CheckAsync(GrpcConnection connection, byte[] from, byte[] end, long afterRevision)
    {
        const int More = 3;
        var limit = (long)FirstPageKeys;
        while (true)
        {
            var page = await UnaryCall.CallAsync(connection, Range, MakePage(from, end, limit), checksValues: false);
            from = CheckPage(page, afterRevision);
            if (ProtoFields.FindNumber(page, More) == 0)
            {
                return;
            }

            var fitting = limit * PageBytes / page.Length;
            limit = Math.Clamp(fitting, 1, Math.Min(2 * limit, MaxPageKeys));      // it grows slowly, because later values may be larger
        }
    }

    private static byte[] MakePage(byte[] from, byte[] end, long limit)
    {
        var request = new Message(new byte[from.Length + end.Length + 32]);
        request.Bytes(1, from);
        request.Bytes(2, end);
        request.Number(3, limit);
        return request.Written.ToArray();
    }
}
