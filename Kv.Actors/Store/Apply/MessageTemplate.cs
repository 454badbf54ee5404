using System.Buffers;
using Kv.Actors.Model;

namespace Kv.Actors.Apply;

/// <summary>An encoded protobuf message with gaps for lists of keys, which are filled while the message is written.</summary>
/// <remarks><code>
///  fixed bytes   [header, lengths]       [count, next header]     [count]
///  keys                           0 1 2                      3 4
/// </code></remarks>
internal sealed class MessageTemplate
{
    /// <summary>The memory of a gap's objects.</summary>
    private const int GapBytes = 128;

    private const int MaxFieldHeadBytes = 11;

    private readonly ArrayBufferWriter<byte> _fixed = new();
    private readonly List<Gap> _gaps = [];
    private readonly List<int> _firstKeys = [];                // for each gap, the number of keys before it

    /// <summary>The number of keys in all gaps.</summary>
    public int Keys { get; private set; }

    /// <summary>The template's memory, without the references to its keys.</summary>
    public long MemoryBytes => _fixed.Capacity + ((long)_gaps.Count * GapBytes);

    public void Add(ReadOnlySpan<byte> bytes) => _fixed.Write(bytes);

    /// <summary>Adds the tag and the length of a field that is a message.</summary>
    public void AddFieldHead(int field, long length)
    {
        var head = _fixed.GetSpan(MaxFieldHeadBytes);
        head[0] = TagOf(field);
        _fixed.Advance(KvWire.WriteVarint(head, 1, (ulong)length));
    }

    public void AddGap(int field, VersionList list)
    {
        _gaps.Add(new Gap(_fixed.WrittenCount, TagOf(field), list));
        _firstKeys.Add(Keys);
        Keys += list.Kvs.Length;
    }

    /// <summary>Writes a part of the message, as <see cref="KeyValueResponseEncoder.WritePart"/> does.</summary>
    public int WritePart(IBufferWriter<byte> output, ref int from, int enough)
    {
        var found = _firstKeys.BinarySearch(from);
        var gap = found >= 0 ? found : ~found - 1;
        var written = from == 0 ? WriteFixedBefore(output, gap: 0) : 0;
        while (from < Keys)
        {
            var (_, tag, list) = _gaps[gap];
            var index = from - _firstKeys[gap];
            var target = output.GetSpan(KvWire.KeyValueFieldSize(list.Kvs[index], list.KeysOnly));
            var bytes = KvWire.WriteKeyValueField(target, tag, list.Kvs[index], list.KeysOnly);
            output.Advance(bytes);
            written += bytes;
            from++;
            if (index == list.Kvs.Length - 1)
            {
                gap++;
                written += WriteFixedBefore(output, gap);
            }

            if (written >= enough)
            {
                break;
            }
        }

        return written;
    }

    /// <summary>The tag of a length-delimited field with a number below 16.</summary>
    private static byte TagOf(int field) => (byte)((field << 3) | 2);

    private int WriteFixedBefore(IBufferWriter<byte> output, int gap)
    {
        var start = gap == 0 ? 0 : _gaps[gap - 1].Offset;
        var end = gap == _gaps.Count ? _fixed.WrittenCount : _gaps[gap].Offset;
        output.Write(_fixed.WrittenSpan[start..end]);
        return end - start;
    }

    private sealed record Gap(int Offset, byte Tag, VersionList List);
}
