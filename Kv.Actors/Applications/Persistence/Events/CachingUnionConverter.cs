using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace Kv.Actors.Events;

/// <summary>Newtonsoft's converter for F# unions, with the attribute check cached per type.</summary>
/// <remarks>
/// Akka's JSON serializer calls this converter for every value that it writes. The original reads the attributes by reflection each time, which takes a fifth
/// of the CPU time of a program that stores small events.
/// </remarks>
internal sealed class CachingUnionConverter : DiscriminatedUnionConverter
{
    private readonly ConditionalWeakTable<Type, object> _known = [];

    /// <summary>Replaces the original converter in a serializer's settings. The serialized form does not change.</summary>
    public static void UseIn(JsonSerializerSettings settings) =>
        settings.Converters = [.. settings.Converters.Select(static converter =>
            converter.GetType() == typeof(DiscriminatedUnionConverter) ? new CachingUnionConverter() : converter)];

    /// <inheritdoc/>
    public override bool CanConvert(Type objectType)
    {
        if (!_known.TryGetValue(objectType, out var isUnion))
        {
            isUnion = base.CanConvert(objectType);
            _known.AddOrUpdate(objectType, isUnion);
        }

        return (bool)isUnion;
    }
}
