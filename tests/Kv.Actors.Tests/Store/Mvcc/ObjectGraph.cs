using System.Reflection;
using System.Runtime.CompilerServices;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>Measures the objects that are reachable from some roots. Unlike the size of the heap, the result does not depend on other tests.</summary>
internal sealed class ObjectGraph
{
    private const int ArrayHeaderBytes = 24;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<Type, (long Bytes, FieldInfo[] Fields)> _types = [];

    /// <summary>Returns the bytes of the reachable objects that no earlier call has counted.</summary>
    public long Measure(params object[] roots)
    {
        var bytes = 0L;
        var pending = new Stack<object?>(roots);
        while (pending.TryPop(out var next))
        {
            if (next is null || (next is not ValueType && !_seen.Add(next)))
            {
                continue;
            }

            bytes += next is Array array ? SizeOf(array) : Describe(next.GetType()).Bytes;
            foreach (var child in ChildrenOf(next))
            {
                pending.Push(child);
            }
        }

        return bytes;
    }

    private static long SizeOf(Array array)
    {
        var elementBytes = RuntimeHelpers.SizeOf(array.GetType().GetElementType()!.TypeHandle);
        return (ArrayHeaderBytes + (array.LongLength * elementBytes) + 7) & ~7L;
    }

    private static long SizeOf(Type type)
    {
        GC.KeepAlive(RuntimeHelpers.GetUninitializedObject(type));     // the first call fills a cache
        var before = GC.GetAllocatedBytesForCurrentThread();
        GC.KeepAlive(RuntimeHelpers.GetUninitializedObject(type));
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null
        ? []
        : type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly).Concat(FieldsOf(type.BaseType));

    private IEnumerable<object?> ChildrenOf(object parent) => parent switch
    {
        Array when parent.GetType().GetElementType()!.IsPrimitive => [],
        Array array => array.Cast<object?>(),
        _ => Describe(parent.GetType()).Fields.Select(member => member.GetValue(parent)),
    };

    private (long Bytes, FieldInfo[] Fields) Describe(Type type)
    {
        if (!_types.TryGetValue(type, out var known))
        {
            // The least of several, because a collection can empty that cache.
            var bytes = type.IsValueType ? 0 : Enumerable.Range(0, 3).Min(_ => SizeOf(type));
            known = (bytes, [.. FieldsOf(type).Where(static member => !member.FieldType.IsPrimitive)]);
            _types[type] = known;
        }

        return known;
    }
}
