using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Mvcc;

/// <summary>The <see cref="VersionFields"/> of neighbours in the history, in 7 to 12 bytes each, and 9 more with a lease. Immutable.</summary>
internal sealed class PackedFields
{
    private const int Main = 0, Sub = 1, Age = 2, Version = 3, Length = 4, LeaseNumber = 5, Columns = 6;

    private readonly BitTable _table;
    private readonly uint[] _checksums;
    private readonly LeaseId[] _leases;                        // apart, because one lease would widen a column to 64 bits

    public PackedFields(ReadOnlySpan<KeyVersion> versions)
    {
        var cells = Pool.Rent<long>(versions.Length * Columns);
        List<LeaseId> leases = [LeaseId.None];
        _checksums = new uint[versions.Length];
        for (var i = 0; i < versions.Length; i++)
        {
            var version = versions[i];
            var row = cells.AsSpan(i * Columns, Columns);
            row[Main] = version.ModRevision;
            row[Sub] = version.Sub;
            row[Age] = version.IsTombstone ? 0 : version.ModRevision - version.CreateRevision;
            row[Version] = version.Version;
            row[Length] = version.ValueLength;
            row[LeaseNumber] = version.Lease.IsNone ? 0 : leases.Count;
            _checksums[i] = version.Checksum;
            if (!version.Lease.IsNone)
            {
                leases.Add(version.Lease);
            }
        }

        _table = new BitTable(cells.AsSpan(0, versions.Length * Columns), Columns);
        _leases = [.. leases];
        Pool.Return(cells);
    }

    public VersionFields this[int row]
    {
        get
        {
            var revision = RevisionOf(row);
            var version = _table[row, Version];
            var createRevision = version == 0 ? 0 : revision.Main - _table[row, Age];
            var lease = _leases[_table[row, LeaseNumber]];
            return new VersionFields(revision, createRevision, version, lease, (int)_table[row, Length], _checksums[row]);
        }
    }

    public Revision RevisionOf(int row) => new(_table[row, Main], (int)_table[row, Sub]);
}
