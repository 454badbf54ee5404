using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Xunit;

namespace Kv.Actors.Tests.Auth;

/// <summary>Tests that no password reaches the text of a message, and so a log (CVE-2021-28235).</summary>
public sealed class SecretMessagesTests
{
    private const string Secret = "S3cret";

    [Fact]
    public void No_secret_appears_in_the_text_of_its_message_or_of_an_enclosing_one()
    {
        var secretive = new[] { AuthReflection.Descriptor, RpcReflection.Descriptor, InternalReflection.Descriptor }
            .SelectMany(static file => file.MessageTypes)
            .Where(static type =>
                type.Fields.InFieldNumberOrder().Any(static field => field.Name is "password" or "hashedPassword" or "token" or "secret_hash"))
            .ToList();
        Assert.True(secretive.Count >= 6, $"{secretive.Count} messages with secrets");
        Assert.All(secretive, static type => Assert.False(ShowsSecret(Filled(type)), type.Name));
        var bodies = InternalRaftRequest.Descriptor.Oneofs[0].Fields.Where(static field => field.FieldType == FieldType.Message);
        Assert.All(bodies.Where(field => secretive.Contains(field.MessageType)), static field =>
        {
            var request = new InternalRaftRequest();
            field.Accessor.SetValue(request, Filled(field.MessageType));
            Assert.False(ShowsSecret(request), field.Name);
        });
    }

    [Fact]
    public void Other_messages_show_their_strings_and_bytes()
    {
        Assert.True(ShowsSecret(Filled(AuthUserGetRequest.Descriptor)));
        Assert.True(ShowsSecret(Filled(PutRequest.Descriptor)));
    }

    /// <summary>Protobuf prints strings as they are, and bytes as Base64.</summary>
    private static bool ShowsSecret(IMessage message)
    {
        var text = message.ToString()!;
        var encoded = ByteString.CopyFromUtf8(Secret).ToBase64();
        return text.Contains(Secret, StringComparison.Ordinal) || text.Contains(encoded, StringComparison.Ordinal);
    }

    private static IMessage Filled(MessageDescriptor type)
    {
        var message = type.Parser.ParseFrom([]);
        foreach (var field in type.Fields.InFieldNumberOrder().Where(static field => !field.IsRepeated))
        {
            if (field.FieldType == FieldType.String)
            {
                field.Accessor.SetValue(message, Secret);
            }
            else if (field.FieldType == FieldType.Bytes)
            {
                field.Accessor.SetValue(message, ByteString.CopyFromUtf8(Secret));
            }
        }

        return message;
    }
}
