using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Serialization;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Extensions;

/// <summary>Writes and reads the messages that extensions mark with <see cref="IKvMessage"/>, and refuses every other type that has no serializer.</summary>
/// <remarks>
/// It replaces Akka's JSON serializer and has the same id. That serializer instantiates any type that the bytes name; this one instantiates only marked types
/// from loaded assemblies. A member that does not know a type deserializes it as <see cref="PeerMessage.Unreadable"/>, which no actor handles, because an
/// exception would close the connection.
/// </remarks>
internal sealed class MessageSerializer : SerializerWithStringManifest
{
    /// <summary>Types that need no marker interface. Akka.Remote has its own serializer for them, but a journal may also run without Akka.Remote.</summary>
    private static readonly Type[] _plain = [typeof(string), typeof(int), typeof(long)];

    private readonly ConcurrentDictionary<string, Type> _known = new(
        _plain.Select(static type => KeyValuePair.Create(type.FullName!, type)), StringComparer.Ordinal);
    private readonly JsonSerializerOptions _json;
    private readonly Lazy<ILoggingAdapter> _log;                  // the system is not ready yet when it creates its serializers

    /// <summary>Called by Akka, with the JSON serializer's settings or with settings that specify another id.</summary>
    public MessageSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => Identifier = settings.GetInt("identifier", 1);

    /// <summary>Creates the serializer for an actor system.</summary>
    public MessageSerializer(ExtendedActorSystem system)
        : base(system) => (_json, _log) =
            (new JsonSerializerOptions { Converters = { new ActorRefs(system), new Bytes() } },
                new Lazy<ILoggingAdapter>(() => Logging.GetLogger(system, typeof(MessageSerializer))));

    /// <inheritdoc/>
    public override int Identifier { get; } = 1;

    /// <inheritdoc/>
    public override string Manifest(object o)
    {
        if (IsPlain(o))
        {
            return o.GetType().FullName!;
        }

        if (o is IKvMessage && o.GetType() is { IsGenericType: false } type)
        {
            return $"{type.FullName}, {type.Assembly.GetName().Name}";
        }

        throw Refused(o);
    }

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) =>
        (obj is IKvMessage || IsPlain(obj)) && RuntimeBuild.LoadsCode ? JsonSerializer.SerializeToUtf8Bytes(obj, obj.GetType(), _json) : throw Refused(obj);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) =>
        RuntimeBuild.LoadsCode
            ? Read(bytes, manifest)
            : new PeerMessage.Unreadable($"'{manifest}' is an extension message, but the native program does not support extensions");

    [RequiresUnreferencedCode("The message types of extensions are unknown at build time.")]
    [RequiresDynamicCode("The message types of extensions are unknown at build time.")]
    private object Read(byte[] bytes, string manifest)
    {
        if (!_known.TryGetValue(manifest, out var type))
        {
            if (Find(manifest) is not { } found)
            {
                return new PeerMessage.Unreadable($"'{manifest}' is not a message type of an extension on this member");
            }

            _known[manifest] = type = found;
        }

        try
        {
            return JsonSerializer.Deserialize(bytes, type, _json) ?? new PeerMessage.Unreadable($"{manifest} is null");
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)          // the type's own constructor may throw anything
        {
            _log.Value.Warning("a message {0} from another member cannot be read, and is dropped: {1}", manifest, failure.Message);
            return new PeerMessage.Unreadable($"{manifest}: {failure.Message}");
        }
    }

    private static bool IsPlain(object? o) => o is not null && Array.IndexOf(_plain, o.GetType()) >= 0;

    /// <summary>Finds a marked type by <c>Namespace.Class, Assembly</c>. Does not load assemblies.</summary>
    [RequiresUnreferencedCode("The message types of extensions are unknown at build time.")]
    private static Type? Find(string manifest) =>
        manifest.Split(", ") is [var name, var assembly]
        && Array.Find(AppDomain.CurrentDomain.GetAssemblies(), one =>
            one.GetName().Name == assembly)?.GetType(name) is { IsAbstract: false, ContainsGenericParameters: false } type
        && typeof(IKvMessage).IsAssignableFrom(type) ? type : null;

    private static UnsendableException Refused(object? o) => new(
        $"{o?.GetType()} cannot be stored or sent. To send it to an extension on another member, implement {typeof(IKvMessage)}, "
        + "or bind a serializer to it in akka.actor.serialization-bindings.");

    /// <summary>Serializes actor references as their full paths.</summary>
    private sealed class ActorRefs(ExtendedActorSystem system) : JsonConverter<IActorRef>
    {
        public override bool CanConvert(Type typeToConvert) => typeToConvert == typeof(IActorRef);

        public override IActorRef Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            system.Provider.ResolveActorRef(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, IActorRef value, JsonSerializerOptions options) =>
            writer.WriteStringValue(Akka.Serialization.Serialization.SerializedActorPath(value));
    }

    /// <summary>Serializes keys and values as base64.</summary>
    private sealed class Bytes : JsonConverter<KvBytes>
    {
        public override KvBytes Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetBytesFromBase64();

        public override void Write(Utf8JsonWriter writer, KvBytes value, JsonSerializerOptions options) => writer.WriteBase64StringValue(value.Span);
    }
}
