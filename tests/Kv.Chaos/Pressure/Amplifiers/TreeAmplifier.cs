using System.Diagnostics;
using Kv.Chaos.Pressure.Shapes;
using Kv.Interop.ZooKeeper;

namespace Kv.Chaos.Pressure.Amplifiers;

/// <summary>Changes ZooKeeper nodes that have long ACLs.</summary>
/// <param name="share">The size of an ACL, as a part of the largest one.</param>
/// <param name="depth">The number of requests that are sent before their replies are read.</param>
internal sealed class TreeAmplifier(TreeAmplifier.Change change, double share, int depth)
    : Amplifier($"ZooKeeper {change} with {share * 100:0} % of the largest ACL, {depth} at a time")
{
    private const int Persistent = 0, Ephemeral = 1;
    private const string Root = "/amplified";

    public enum Change
    {
        /// <summary>Creates children of one node.</summary>
        Children,

        /// <summary>Creates and deletes one child, as a lock does.</summary>
        Lock,

        /// <summary>Sets the data of one node.</summary>
        Data,

        /// <summary>Creates many nodes with one ephemeral child each, and closes the session.</summary>
        SessionEnd,
    }

    public static new TreeAmplifier Draw(Random random) =>
        new(random.OneOf([Change.Children, .. Enum.GetValues<Change>()]), random.OneOf(1, 1, 1, 0.3), random.OneOf(1, 30, 300));

    public override async Task<string> RunAsync(PressureCluster cluster, PressureMember member, long enoughBytes, CancellationToken exit)
    {
        await using var stream = await cluster.ConnectAsync(client: 0, member.ZooKeeperPort, isHttp2: false, exit);
        await stream.WriteAsync(Wire.Frame(0, 0L, 30_000, 0L, new byte[16]), exit);
        await ZooKeeperShape.ReceiveAsync(stream, exit);
        var largest = await FindLargestAsync(async entries => await CallAsync([Create($"{Root}-{entries}", AclOf(entries), Persistent)]) == 1);
        var acl = AclOf((int)Math.Ceiling(largest * share));
        await CallAsync([Create(Root, acl, Persistent)]);

        var (time, wanted) = (Stopwatch.StartNew(), enoughBytes / Wire.Encode([acl]).Length);
        var (steps, accepted) = (0, 0);
        for (; accepted < wanted && time.Elapsed < Time; steps += depth)
        {
            accepted += await CallAsync([.. Enumerable.Range(steps, depth).SelectMany(step => RequestsOf(step, acl))]);
        }

        await CallAsync([new Request(Opcode.CloseSession)]);
        return $"{accepted} requests were accepted, with ACLs of {acl.Length} entries";

        async Task<int> CallAsync(Request[] requests)
        {
            var sending = stream.WriteAsync(requests.SelectMany(static request => request.Frame(xid: 1)).ToArray(), exit);
            var succeeded = 0;
            foreach (var _ in requests)
            {
                var reply = await ZooKeeperShape.ReceiveAsync(stream, exit);
                var (_, _, error) = (reply.ReadInt(), reply.ReadLong(), reply.ReadInt());
                succeeded += error == 0 ? 1 : 0;
            }

            await sending;
            return succeeded;
        }
    }

    private static Acl[] AclOf(int entries) =>
        [.. Acl.Open, .. Enumerable.Range(1, entries - 1).Select(static user => new Acl(Acl.All, "digest", Acl.Digest($"user{user}:password")))];

    private static Request Create(string path, Acl[] acl, int mode) => new(Opcode.Create, path, Array.Empty<byte>(), acl, mode);

    private Request[] RequestsOf(int step, Acl[] acl) => change switch
    {
        Change.Children => [Create($"{Root}/{step}", Acl.Open, Persistent)],
        Change.Lock => [Create($"{Root}/lock", Acl.Open, Ephemeral), new Request(Opcode.Delete, $"{Root}/lock", -1)],
        Change.Data => [new Request(Opcode.SetData, Root, new byte[] { (byte)step }, -1)],
        _ => [Create($"{Root}{step}", acl, Persistent), Create($"{Root}{step}/child", Acl.Open, Ephemeral)],
    };
}
