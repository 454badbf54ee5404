using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Persistence.Io;
using RangeRequest = Kv.Actors.Protos.Etcdserverpb.RangeRequest;

namespace Kv.Simulation.Checkers;

/// <summary>Hashes a state to 32 bits: every live key with all its numbers, every lease, and the members.</summary>
internal static class StateOf
{
    private static readonly RangeQuery _all = KvMapper.QueryOf(
        new RangeRequest { Key = ByteString.CopyFrom((byte)0), RangeEnd = ByteString.CopyFrom((byte)0) });

    // Members change rarely, while states change constantly.
    private static readonly ConditionalWeakTable<MemberSet, StrongBox<ulong>> _members = [];

    /// <summary>Every live key.</summary>
    public static KeyVersion[] Keys(MvccRoot root) => root.Range(_all) is { Ok: true } found ? found.Value.Kvs.ToArray() : [];

    /// <summary>Hashes the live data. O(keys), but simulations have few keys.</summary>
    /// <param name="root">The state.</param>
    /// <param name="readsFiles">Whether values in files are read. Otherwise their stored checksums count, and the member has to find damage itself.</param>
    public static uint Root(StoreRoot root, bool readsFiles = true) => Of(root.Kv, root.Leases.InOrder(), root.Members, readsFiles);

    /// <summary>Hashes a state that was read from a file.</summary>
    public static uint Of(MvccRoot keys, IReadOnlyList<LeaseInfo> leases, MemberSet members, bool readsFiles = true)
    {
        var print = new Fingerprint();
        foreach (var kv in Keys(keys))
        {
            print.Add(kv.Key);
            print.Add(Happening.Disk, kv.ValueLength, readsFiles ? Crc32C.Compute(kv.ReadValue().Span) : kv.ValueChecksum(), 0);
            print.Add(Happening.Disk, kv.CreateRevision, kv.ModRevision, (kv.Version << 32) ^ kv.Lease.Value);
        }

        foreach (var lease in leases)
        {
            print.Add(Happening.Timer, lease.Id.Value, lease.TtlSeconds, lease.RemainingSeconds);
        }

        print.Add(Happening.Stop, (long)_members.GetValue(members, static set => new StrongBox<ulong>(Of(set))).Value, 0, 0);
        return (uint)(print.Value ^ (print.Value >> 32));
    }

    private static ulong Of(MemberSet members)
    {
        var print = new Fingerprint();
        foreach (var member in members.All)
        {
            print.Add(member.ToJson());
        }

        foreach (var removed in members.Removed)
        {
            print.Add(Happening.Stop, (long)removed.Value, (long)Fingerprint.Of(string.Join(' ', members.LeftOutUrls(removed))), 0);
        }

        return print.Value;
    }
}
