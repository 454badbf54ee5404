using System.Runtime.CompilerServices;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;

namespace Kv.Actors.Model;

/// <summary>One change of one key: the value after a put, or a tombstone. Immutable, shared by store, history and watchers.</summary>
/// <remarks>
/// It is also the event of that change: a watch's PUT or DELETE carries exactly these fields. Source: docs/reference/semantics/kv.md §1.
/// <para/>
/// Versions take most of the memory of a large store, so the object is kept to 64 bytes. A lease, and numbers that do not fit into 32 bits, go into a second
/// object.
/// </remarks>
public sealed class KeyVersion
{
    private const int IsWide = -1;

    private readonly int _version;                             // or IsWide
    private readonly uint _sinceCreate;                        // ModRevision - CreateRevision
    private object _key;                                       // the key's bytes; a WideFields if the version is IsWide
    private object? _holder;                                   // null while the value is being moved
    private int _offset;                                       // in the holder: an array, a window of a file, or a ValueTable
    private uint _checksum;

    /// <summary>Creates the version that a put makes.</summary>
    /// <param name="key">Kept, not copied.</param>
    /// <param name="value">Kept, not copied: an array of its own, or its part of a segment.</param>
    /// <param name="mod">Revision of the put.</param>
    /// <param name="createRevision">Main revision of the first put of this generation.</param>
    /// <param name="version">Puts in this generation, this one included.</param>
    /// <param name="lease">The lease attached by this put.</param>
    public KeyVersion(byte[] key, ArraySegment<byte> value, Revision mod, long createRevision, long version, LeaseId lease)
        : this(key, new ValuePlace(value.Array ?? [], value.Offset, value.Count), mod, createRevision, version, lease)
    {
    }

    /// <summary>Creates the version that a put makes, with a value that may lie in a file.</summary>
    internal KeyVersion(byte[] key, in ValuePlace value, Revision mod, long createRevision, long version, LeaseId lease)
        : this(key, new VersionFields(mod, createRevision, version, lease, value.Length, ChecksumOf(value)), value.Holder, value.OffsetInHolder)
    {
    }

    /// <summary>Creates a version whose value is at an offset of an array or a window, or at an index of a <see cref="ValueTable"/>.</summary>
    internal KeyVersion(byte[] key, in VersionFields fields, object holder, int offset)
    {
        var mod = fields.Revision;
        var createRevision = fields.CreateRevision;
        var version = fields.Version;
        _holder = holder;
        _offset = offset;
        ValueLength = fields.ValueLength;
        _checksum = fields.Checksum;
        ModRevision = mod.Main;
        Sub = mod.Sub;
        var sinceCreate = (ulong)(mod.Main - createRevision);
        if (fields.Lease.IsNone && (version == 0 ? createRevision == 0 : version is > 0 and <= int.MaxValue && sinceCreate <= uint.MaxValue))
        {
            (_key, _version, _sinceCreate) = (key, (int)version, (uint)sinceCreate);
        }
        else
        {
            (_key, _version) = (new WideFields(createRevision, version, fields.Lease) { Key = key }, IsWide);
        }
    }

    /// <summary>The key's bytes, which must not be modified.</summary>
    public byte[] Key => _version == IsWide ? Wide.Key : Unsafe.As<byte[]>(_key);

    /// <summary>Bytes of the value; 0 for a tombstone.</summary>
    public int ValueLength { get; }

    /// <summary>Main revision of this change.</summary>
    public long ModRevision { get; }

    /// <summary>Main revision of the put that began this generation; 0 for a tombstone.</summary>
    public long CreateRevision => _version switch
    {
        > 0 => ModRevision - _sinceCreate,
        0 => 0,
        _ => Wide.CreateRevision,
    };

    /// <summary>Puts in this generation; 0 for a tombstone.</summary>
    public long Version => _version == IsWide ? Wide.Version : _version;

    /// <summary>The attached lease; none for a tombstone.</summary>
    public LeaseId Lease => _version == IsWide ? Wide.Lease : LeaseId.None;

    /// <summary>Position of the change inside its transaction.</summary>
    public int Sub { get; }

    /// <summary>Whether this is a delete.</summary>
    public bool IsTombstone => Version == 0;

    /// <summary>Whether this is the first put of a generation.</summary>
    public bool IsCreate => Version != 0 && CreateRevision == ModRevision;

    /// <summary>The main and sub revision together.</summary>
    public Revision Revision => new(ModRevision, Sub);

    /// <summary>The value's current holder, as <see cref="ValuePlace"/> describes it, and the value's offset in the array or the file.</summary>
    /// <remarks>
    /// The holder is read before and after the offset. If it is unchanged, the value did not move in between, because a value never returns to an earlier
    /// holder.
    /// </remarks>
    internal (object Holder, long Offset) Place
    {
        get
        {
            for (var wait = default(SpinWait); ; wait.SpinOnce())
            {
                var holder = Volatile.Read(ref _holder);
                var offset = Volatile.Read(ref _offset);
                if (holder is not null && ReferenceEquals(holder, Volatile.Read(ref _holder)))
                {
                    return AsTable(holder)?.PlaceOf(offset) ?? (holder, ValuePlace.StartOf(holder) + offset);
                }
            }
        }
    }

    /// <summary>The file that holds the value; null for one in memory.</summary>
    internal ValueFile? InFile => Place.Holder is ValueFile[] file ? file[0] : null;

    /// <summary>Whether the store keeps this version packed, so that the object takes memory only for those who refer to it.</summary>
    internal bool IsPacked => _holder is { } holder && AsTable(holder) is not null;

    /// <summary>Whether a read has shown that the value is lost: see <see cref="LostValueException"/>.</summary>
    internal bool IsLost => InFile?.HasLost(this) == true;

    /// <summary>The CRC-32C that the value had when it was put or loaded.</summary>
    internal uint Checksum => _checksum;

    private WideFields Wide => Unsafe.As<WideFields>(_key);

    /// <summary>Returns the CRC-32C of the value as it is now, without reading a file.</summary>
    internal uint ValueChecksum() => Place is var (holder, offset) && holder.GetType() == typeof(byte[])
        ? Crc32C.Compute(Unsafe.As<byte[]>(holder).AsSpan((int)offset, ValueLength))
        : _checksum;

    /// <summary>Verifies a value in memory, before a file gives it a new checksum. A value in a file is verified by each read.</summary>
    /// <param name="stop">Stops the node for a changed value, while the log or an older checkpoint still has the right one; null without a node.</param>
    /// <exception cref="ChangedValueException">The value has changed.</exception>
    internal void VerifyValue(Action<Exception>? stop)
    {
        if (ValueChecksum() != _checksum)
        {
            var changed = new ChangedValueException(ModRevision);
            stop?.Invoke(changed);
            throw changed;
        }
    }

    /// <summary>The value's bytes, which never change; empty for a tombstone.</summary>
    /// <remarks>
    /// In a large store, values are read from the newest checkpoint or the log into a new array. A value in memory keeps its whole segment alive as long as it
    /// is referenced.
    /// </remarks>
    /// <exception cref="IOException">
    /// The disk fails, or the file's content is corrupt. The node then stops, unless the version is superseded and no other member has a copy.
    /// </exception>
    public ReadOnlyMemory<byte> ReadValue() => Read(supersededAt: null);

    private ReadOnlyMemory<byte> Read(long? supersededAt)
    {
        var (holder, offset) = Place;
        if (holder.GetType() == typeof(byte[]))
        {
            return Unsafe.As<byte[]>(holder).AsMemory((int)offset, ValueLength);
        }

        var value = LargeArrays.Allocate(ValueLength);
        Unsafe.As<ValueFile[]>(holder)[0].ReadValueOf(this, value, offset, supersededAt);
        return value;
    }

    /// <summary>
    /// Copies the value to the start of <paramref name="target"/>, without an intermediate array. Errors are those of <see cref="ReadValue"/>.
    /// </summary>
    public void CopyValueTo(Span<byte> target)
    {
        var (holder, offset) = Place;
        if (holder.GetType() == typeof(byte[]))
        {
            Unsafe.As<byte[]>(holder).AsSpan((int)offset, ValueLength).CopyTo(target);
            return;
        }

        Unsafe.As<ValueFile[]>(holder)[0].ReadValueOf(this, target[..ValueLength], offset, supersededAt: null);
    }

    /// <summary>Like <see cref="ReadValue"/>, but returns false instead of throwing a <see cref="LostValueException"/>.</summary>
    /// <param name="supersededAt">The revision of a write that supersedes this version, and that readers may not see yet.</param>
    internal bool TryReadValue(out ReadOnlyMemory<byte> value, long? supersededAt = null)
    {
        try
        {
            value = Read(supersededAt);
            return true;
        }
        catch (LostValueException)
        {
            value = default;
            return false;
        }
    }

    /// <summary>Moves the value to another location that holds the same bytes. One thread at a time; readers are not affected.</summary>
    internal void MoveValue(in ValuePlace to)
    {
        var offset = to.OffsetInHolder;
        var from = TakePlace();
        if (AsTable(from.Holder) is { } table)
        {
            Volatile.Write(ref _holder, table);
            table.MoveValue(from.Offset, to);
            return;
        }

        Volatile.Write(ref _offset, offset);
        if (to.Holder is ValueFile[])
        {
            _checksum = to.Checksum;
        }

        Volatile.Write(ref _holder, to.Holder);
    }

    /// <summary>Leaves the place of the value to a table, which must let readers wait until it has stored that place.</summary>
    /// <returns>False if the table of another store has it.</returns>
    internal bool TryHandOver(ValueTable table, int index, out (object Holder, int Offset) place)
    {
        place = TakePlace();
        if (AsTable(place.Holder) is { } other)
        {
            Volatile.Write(ref _holder, other);
            return false;
        }

        Volatile.Write(ref _offset, index);
        Volatile.Write(ref _holder, table);
        return true;
    }

    /// <summary>Replaces the key's array by another one with the same bytes, so that the versions of a key share one. Readers are not affected.</summary>
    internal void ShareKey(byte[] key)
    {
        if (_version == IsWide)
        {
            Wide.Key = key;
        }
        else
        {
            _key = key;
        }
    }

    /// <summary>Creates a tombstone: key and revision only.</summary>
    public static KeyVersion Tombstone(byte[] key, Revision mod) => new(key, ArraySegment<byte>.Empty, mod, 0, 0, LeaseId.None);

    /// <summary>Whether both objects stand for the same change in the same store. Each read of an old version may create a new object.</summary>
    public override bool Equals(object? obj) =>
        obj is KeyVersion other && ReferenceEquals(Key, other.Key) && Revision == other.Revision && Version == other.Version && Checksum == other.Checksum;

    /// <inheritdoc/>
    public override int GetHashCode() => Revision.GetHashCode();

    private static ValueTable? AsTable(object holder) => holder.GetType() == typeof(byte[]) ? null : holder as ValueTable;

    private static uint ChecksumOf(in ValuePlace value) =>
        value.Holder is byte[] bytes ? Crc32C.Compute(bytes.AsSpan((int)value.Offset, value.Length)) : value.Checksum;

    /// <summary>Clears the holder, so that other threads wait until the caller has set one again.</summary>
    private (object Holder, int Offset) TakePlace()
    {
        for (var wait = default(SpinWait); ; wait.SpinOnce())
        {
            if (Interlocked.Exchange(ref _holder, null) is { } holder)
            {
                return (holder, _offset);
            }
        }
    }

    private sealed class WideFields(long createRevision, long version, LeaseId lease)
    {
        public required byte[] Key { get; set; }

        public long CreateRevision => createRevision;

        public long Version => version;

        public LeaseId Lease => lease;
    }
}
