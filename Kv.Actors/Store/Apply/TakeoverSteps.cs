using Google.Protobuf;
using Kv.Actors.Lease;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Apply;

/// <summary>
/// Creates the steps by which the content of an etcd database is replicated (<see cref="TakeoverApplier"/>), each small enough for an entry of the log.
/// </summary>
internal static class TakeoverSteps
{
    /// <summary>The target size of one step's keys and values: large enough to amortize a sync, and small enough not to delay a heartbeat.</summary>
    public const int TargetBytes = 384 * 1024;

    private const int LeasesInStep = 10_000;

    /// <summary>Returns the steps of a copy after its Begin step: records, then users and the compact revision, then leases. They are read lazily.</summary>
    /// <param name="source">The database.</param>
    /// <param name="copy">Number of the request that began the copy.</param>
    /// <param name="withPermissions">Whether roles keep their permissions (<see cref="TakeoverAuthPolicy"/>).</param>
    /// <exception cref="InvalidDataException">A record is malformed.</exception>
    public static IEnumerable<TakeoverStep> Copy(IBucketSource source, ulong copy, bool withPermissions)
    {
        foreach (var records in Records(source))
        {
            records.Copy = copy;
            yield return new TakeoverStep { Records = records };
        }

        var metadata = EtcdSchema.ReadMetadata(source);
        yield return new TakeoverStep
        {
            Copied = new TakeoverCopied { Copy = copy, CompactRevision = metadata.CompactRevision, Users = UsersOf(metadata, withPermissions) },
        };
        foreach (var leases in Leases(metadata.Leases))
        {
            yield return leases;
        }
    }

    /// <summary>The step that replaces users and roles by those of a database.</summary>
    public static TakeoverStep Users(IBucketSource source, bool withPermissions) => new() { Users = UsersOf(EtcdSchema.ReadMetadata(source), withPermissions) };

    /// <summary>The steps that replace all leases, at least one.</summary>
    public static IEnumerable<TakeoverStep> Leases(IReadOnlyList<LeaseInfo> leases)
    {
        for (var from = 0; from == 0 || from < leases.Count; from += LeasesInStep)
        {
            var step = new TakeoverLeases { IsFirst = from == 0 };
            step.Leases.AddRange(leases.Skip(from).Take(LeasesInStep)
                .Select(static lease => new TakeoverLease { Id = lease.Id.Value, Ttl = lease.TtlSeconds, RemainingTtl = lease.RemainingSeconds }));
            yield return new TakeoverStep { Leases = step };
        }
    }

    private static TakeoverUsers UsersOf(EtcdMetadata metadata, bool withPermissions)
    {
        var users = new TakeoverUsers { Enabled = metadata.AuthEnabled, Revision = metadata.AuthRevision };
        users.Users.AddRange(metadata.Users);
        users.Roles.AddRange(metadata.Roles);
        if (metadata.AuthEnabled && !withPermissions)
        {
            TakeoverAuthPolicy.RemovePermissions(users.Roles);
        }

        return users;
    }

    private static IEnumerable<TakeoverRecords> Records(IBucketSource source)
    {
        var (step, bytes) = (new TakeoverRecords(), 0);
        for (var cursor = source.Open(EtcdSchema.KeyBucket); cursor is not null && cursor.MoveNext();)
        {
            var record = new TakeoverRecord { Key = ByteString.CopyFrom(cursor.Key), Value = ByteString.CopyFrom(cursor.Value) };
            var size = record.Key.Length + record.Value.Length;
            if (step.Records.Count > 0 && bytes + size > TargetBytes)
            {
                yield return step;
                (step, bytes) = (new TakeoverRecords(), 0);
            }

            step.Records.Add(record);
            bytes += size;
        }

        yield return step;
    }
}
