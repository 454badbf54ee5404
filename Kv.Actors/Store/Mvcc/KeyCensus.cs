using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Mvcc;

/// <summary>Computes the <see cref="KeyMemory"/> of stored records without loading them, in about four megabytes.</summary>
/// <remarks>Beyond <see cref="MaxSamples"/> keys, it follows only those with the lowest hashes and extrapolates, with an error of about 1 %.</remarks>
internal sealed class KeyCensus
{
    private const int MaxSamples = 32 * 1024;

    private readonly Dictionary<uint, Sample> _samples = [];
    private int _shift;                                        // one key in 2^_shift is sampled
    private long _versionBytes;
    private long _sampledLiveBytes;

    /// <summary>The memory of all records.</summary>
    public long Bytes => _versionBytes + (_samples.Values.Sum(static sample => sample.SlotBytes) << _shift);

    /// <summary>The memory of the live keys without their history.</summary>
    public long LiveBytes => _sampledLiveBytes << _shift;

    /// <summary>The highest <see cref="LiveBytes"/> at any revision.</summary>
    public long PeakLiveBytes { get; private set; }

    /// <summary>Counts records, which are in revision order.</summary>
    public static KeyCensus Of(IEnumerable<KeyVersion> records)
    {
        var census = new KeyCensus();
        foreach (var record in records)
        {
            census.Add(record.Key, record.ValueLength, record.Lease, record.IsTombstone);
        }

        return census;
    }

    /// <summary>Counts the next record in revision order.</summary>
    public void Add(ReadOnlySpan<byte> key, int valueLength, LeaseId lease, bool isTombstone)
    {
        var versionBytes = KeyMemory.OfVersion(key, valueLength, lease);
        _versionBytes += versionBytes;
        var hash = unchecked(Crc32C.Compute(key) * 0x9E3779B1);        // a CRC alone is linear, so numbered keys would be sampled unevenly
        if (!IsSampled(hash))
        {
            return;
        }

        ref var sample = ref CollectionsMarshal.GetValueRefOrAddDefault(_samples, hash, out var isKnown);
        var objectBytes = KeyMemory.OfObject(key, valueLength, lease);
        var liveBytes = isTombstone ? 0 : KeyMemory.OfKey(key.Length, lease, versions: 1) + objectBytes + versionBytes;
        var slotBytes = KeyMemory.OfKey(key.Length, lease, sample.Versions + 1) + sample.OldestBytes + objectBytes;
        _sampledLiveBytes += liveBytes - sample.LiveBytes;
        sample = new Sample(sample.Versions + 1, isKnown ? sample.OldestBytes : objectBytes, slotBytes, liveBytes);
        if (_samples.Count > MaxSamples)
        {
            DropHalf();
        }

        PeakLiveBytes = Math.Max(PeakLiveBytes, LiveBytes);
    }

    private bool IsSampled(uint hash) => hash <= uint.MaxValue >> _shift;

    private void DropHalf()
    {
        _shift++;
        foreach (var (hash, sample) in _samples)
        {
            if (!IsSampled(hash))
            {
                _samples.Remove(hash);
                _sampledLiveBytes -= sample.LiveBytes;
            }
        }
    }

    private readonly record struct Sample(int Versions, long OldestBytes, long SlotBytes, long LiveBytes);
}
